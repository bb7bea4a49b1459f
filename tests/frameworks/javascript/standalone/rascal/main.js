// A Rascal subscriber with one of its recovery strategies. It has no default strategy.

const { BrokerAsPromised, withDefaultConfig } = require('rascal');

class InvalidOrder extends Error {}

const strategies = {
  republish: [{ strategy: 'republish', attempts: 2, defer: 200 }, { strategy: 'nack' }],
  // Retries through a delay queue. The last step adds the error to the message before it is rejected.
  forward: [
    { strategy: 'forward', attempts: 2, publication: 'later', xDeathFix: true },
    { strategy: 'republish', immediateNack: true },
  ],
};

const vhost = {
  connection: { url: process.env.AMQP_URL },
  exchanges: ['shop', 'delay', 'retry', 'dead'],
  queues: {
    orders: { options: { deadLetterExchange: 'dead', deadLetterRoutingKey: 'orders' } },
    delayed: { options: { deadLetterExchange: 'retry', messageTtl: 500 } },
    dead_letters: {},
  },
  bindings: [
    'shop[order.placed] -> orders',
    'delay[#] -> delayed',
    'retry[orders.#] -> orders',
    'dead[orders] -> dead_letters',
  ],
  publications: { order: { exchange: 'shop', routingKey: 'order.placed' }, later: { exchange: 'delay' } },
  subscriptions: { work: { queue: 'orders' } },
};

async function publish(broker) {
  for (let number = 0; number < 20; number++) {
    const name = `${number % 4 === 1 ? 'bad' : 'ok'}-${String(number).padStart(2, '0')}`;
    const publication = await broker.publish('order', name);
    await new Promise((resolve, reject) => publication.on('success', resolve).on('error', reject));
  }
  await broker.shutdown();
}

async function consume(broker) {
  const subscription = await broker.subscribe('work');
  subscription.on('error', console.error);
  subscription.on('message', (message, name, ackOrNack) => {
    // Subscribers choose their handler by the routing key, which Rascal restores after a retry.
    const key = message.fields.routingKey;
    console.log(key === 'order.placed' ? `GOT ${name}` : `GOT ${name} with the routing key ${key}`);
    if (name.startsWith('bad') && !process.env.REPAIRED) {
      ackOrNack(new InvalidOrder(`can't handle ${name}`), strategies.republish);
    } else {
      ackOrNack();
    }
  });
}

BrokerAsPromised.create(withDefaultConfig({ vhosts: { [process.env.AMQP_VHOST]: vhost } })).then((broker) => {
  broker.on('error', console.error);
  return process.argv[2] === 'publish' ? publish(broker) : consume(broker);
});
