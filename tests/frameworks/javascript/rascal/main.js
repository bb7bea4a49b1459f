// A subscriber as in Rascal's README.

const { BrokerAsPromised, withDefaultConfig } = require('rascal');

// <quickstart> 3
// </quickstart>

class InvalidOrder extends Error {}

async function handle(name) {
  console.log(`GOT ${name}`);
  if (name.startsWith('bad') && !process.env.REPAIRED) {
    throw new InvalidOrder(`can't handle ${name}`, { cause: new Error('no stock '.repeat(999)) });
  }
}

const vhost = {
  connection: { url: process.env.AMQP_URL },
  // <quickstart> 1 declaration
  queues: ['orders.queue'],
  subscriptions: { work: { queue: 'orders.queue' } },
  // </quickstart>
};

(async () => {
  const broker = await BrokerAsPromised.create(withDefaultConfig({ vhosts: { [process.env.AMQP_VHOST]: vhost } }));
  broker.on('error', console.error);
  const subscription = await broker.subscribe('work');
  subscription.on('error', console.error);
  subscription.on('message', async (message, content, ackOrNack) => {
    // <quickstart> 2
    await handle(content);
    ackOrNack();
    // </quickstart>
  });
})();
