queue: "{queue}",
[declare] queueOptions: { durable: true, arguments: { {arguments} } },
[Managed] createQueueIfNotExists: false,

errorHandler: (channel, message) => channel.nack(message, false, false),
