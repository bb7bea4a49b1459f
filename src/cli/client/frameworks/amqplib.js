[declare] await channel.assertQueue("{queue}", { durable: true, arguments: { {arguments} } });
[Managed] await channel.checkQueue("{queue}");

handle(message.content.toString())
[plain]   .then(() => channel.ack(message))
[plain]   .catch(() => channel.reject(message, false));
[cause]   .then(() => true, (error) => reportFailure(connection, message, error))
[cause]   .then((done) => (done ? channel.ack(message) : channel.reject(message, false)));
[cause]
[reporting]
[cause] // Resolves to whether the dead-letter queue has accepted a copy with the cause.
[cause] async function reportFailure(connection, message, error) {
[cause]   let publisher;
[cause]   try {
[cause]     const headers = {
[cause]       ...message.properties.headers,
[cause]       'x-error-type': error.constructor.name,
[cause]       'x-error-message': String(error.message ?? error).slice(0, 1000),
[cause]       'x-error-stack': formatChain(error),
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
[sample]     await sendSample(connection, headers);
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
[sample] // Sends the error without the message. A lost sample does no harm.
[sample] async function sendSample(connection, all) {
[sample]   const headers = Object.fromEntries(Object.entries(all).filter(([name]) => name.startsWith('x-error-')));
[sample]   try {
[sample]     const publisher = await connection.createConfirmChannel();
[sample]     publisher.on('error', () => {}).publish("{errors exchange}", '', Buffer.alloc(0), { headers });
[sample]     await publisher.waitForConfirms().finally(() => publisher.close());
[sample]   } catch {}
[sample] }
[cause] // Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters.
[cause] function formatChain(error) {
[cause]   const chain = [];
[cause]   for (; error && !chain.includes(error) && chain.length < 1000; error = error.cause ?? error.errors?.[0]) chain.push(error);
[cause]   chain.splice(2, chain.length - 5);
[cause]   const share = 3900 / chain.length;
[cause]   return chain.map((link) => {
[cause]     const [text, ...frames] = String(link.stack ?? link.message ?? link).split(/(?=\n +at )/);
[cause]     return `${text.slice(0, share / 2)}${frames.join('')}\n`.slice(0, share).replace(/\n.*$/, '');
[cause]   }).join('\n  [cause]: ');
[cause] }
