// A worker as in amqplib's tutorial on work queues.

const amqp = require('amqplib');

const queue = 'orders.queue';

// <quickstart> 3
// </quickstart>

class InvalidOrder extends Error {}

async function handle(name) {
  console.log(`GOT ${name}`);
  if (name.startsWith('bad') && !process.env.REPAIRED) {
    throw new InvalidOrder(`can't handle ${name}`, { cause: new Error('no stock '.repeat(999)) });
  }
}

(async () => {
  const connection = await amqp.connect(process.env.AMQP_URL);
  const channel = await connection.createChannel();
  // <quickstart> 1 declaration
  await channel.assertQueue(queue, { durable: true });
  // </quickstart>
  channel.prefetch(1);
  await channel.consume(queue, async (message) => {
    // <quickstart> 2
    await handle(message.content.toString());
    channel.ack(message);
    // </quickstart>
  });
})();
