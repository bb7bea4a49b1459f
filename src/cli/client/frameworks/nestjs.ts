queue: "{queue}",
[declare] queueOptions: { durable: true, arguments: { {arguments} } },
[Managed] noAssert: true,

noAck: false,
nackOnInternalError: true,

context.getChannelRef().ack(context.getMessage());
[cause]
[cause] app.useGlobalInterceptors({
[cause]   intercept: (host, next) => next.handle().pipe(catchError(async (error) => {
[cause]     const context = host.switchToRpc().getContext<RmqContext>();
[cause]     if (await reportFailure(app.unwrap<any>().connection, context.getMessage(), error)) {
[cause]       context.getChannelRef().ack(context.getMessage());
[cause]     }
[cause]     throw error;
[cause]   })),
[cause] });
[cause]
[reporting]
[routed] import { catchError } from 'rxjs';
[cause] // Resolves to whether the dead-letter queue has accepted a copy with the cause.
[cause] async function reportFailure(connection: any, message: any, error: any) {
[cause]   let publisher: any;
[cause]   try {
[cause]     const headers = {
[cause]       ...message.properties.headers,
[cause]       'x-error-type': error.constructor.name,
[cause]       'x-error-message': String(error.message ?? error).slice(0, 1000),
[cause]       'x-error-stack': String(error.stack ?? '').slice(0, 4000),
[direct]       'x-error-queue': "{queue in code}",
[direct]       'x-original-exchange': message.fields.exchange,
[direct]       'x-original-routingKey': message.fields.routingKey,
[direct]       CC: [],
[cause]       'x-error-time': Math.floor(Date.now() / 1000),
[cause]     };
[cause]     const changes = { headers, expiration: undefined, userId: undefined, persistent: true, mandatory: true };
[cause]     const options = { ...message.properties, ...changes };
[routed]     let returned = false; // The copy is returned unless this was the last attempt.
[direct]     let returned = false; // The copy is returned if the queue is missing.
[cause]     publisher = await connection.createConfirmChannel();
[cause]     publisher.on('return', () => { returned = true; }).on('error', console.error);
[routed]     publisher.publish("{failure exchange}", message.fields.routingKey, message.content, options);
[direct]     publisher.publish("", "{dlq in code}", message.content, options);
[cause]     await publisher.waitForConfirms();
[cause]     return !returned;
[cause]   } catch (failure) {
[cause]     console.error('cannot report the failure', failure);
[cause]     return false;
[cause]   } finally {
[cause]     await publisher?.close().catch(() => {});
[cause]   }
[cause] }
