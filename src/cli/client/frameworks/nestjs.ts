queue: "{queue}",
[declare] queueOptions: { durable: true, arguments: { {arguments} } },
[Managed] noAssert: true,

noAck: false,
nackOnInternalError: true,

context.getChannelRef().ack(context.getMessage());
