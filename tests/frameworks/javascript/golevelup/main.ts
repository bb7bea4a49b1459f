// A service with one subscriber, as in the README of @golevelup/nestjs-rabbitmq.

import { AmqpConnection, RabbitMQModule, RabbitSubscribe } from '@golevelup/nestjs-rabbitmq';
import { Inject, Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

// <quickstart> 4
// </quickstart>

class InvalidOrder extends Error {}

async function handle(name: string) {
  console.log(`GOT ${name}`);
  if (name.startsWith('bad') && !process.env.REPAIRED) {
    throw new InvalidOrder(`can't handle ${name}`, { cause: new Error('no stock '.repeat(999)) });
  }
}

@Injectable()
class MessagingService {
  constructor(@Inject(AmqpConnection) private readonly amqpConnection: AmqpConnection) {}

  @RabbitSubscribe({
    exchange: 'exchange1',
    routingKey: 'subscribe-route',
    // <quickstart> 1 declaration
    queue: 'orders.queue',
    // </quickstart>
    // <quickstart> 2
    // </quickstart>
  })
  public async pubSubHandler(msg: { data: string }, message) {
    // <quickstart> 3
    await handle(msg.data);
    // </quickstart>
  }
}

@Module({
  imports: [
    RabbitMQModule.forRoot({
      exchanges: [{ name: 'exchange1', type: 'topic' }],
      uri: process.env.AMQP_URL,
    }),
  ],
  providers: [MessagingService],
})
class AppModule {}

await NestFactory.createApplicationContext(AppModule);
