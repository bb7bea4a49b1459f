[declare] await channel.assertQueue("{queue}", { durable: true, arguments: { {arguments} } });
[Managed] await channel.checkQueue("{queue}");

handle(message.content.toString())
  .then(() => channel.ack(message))
  .catch(() => channel.reject(message, false));
