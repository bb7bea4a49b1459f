// A microservice with one event handler, as in the documentation of NestJS.

import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Ctx, EventPattern, MicroserviceOptions, Payload, RmqContext, Transport,
} from '@nestjs/microservices';

// <quickstart> 5
// </quickstart>

class InvalidOrder extends Error {}

async function handle(name: string) {
  console.log(`GOT ${name}`);
  if (name.startsWith('bad') && !process.env.REPAIRED) {
    throw new InvalidOrder(`can't handle ${name}`, { cause: new Error('no stock '.repeat(999)) });
  }
}

@Controller()
class OrdersController {
  @EventPattern('orders')
  async handle(@Payload() data: string, @Ctx() context: RmqContext) {
    await handle(data);
    // <quickstart> 3
    // </quickstart>
  }
}

@Module({ controllers: [OrdersController] })
class AppModule {}

const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
  transport: Transport.RMQ,
  options: {
    urls: [process.env.AMQP_URL],
    // <quickstart> 1 declaration
    queue: 'orders.queue',
    queueOptions: { durable: true },
    // </quickstart>
    // <quickstart> 2
    // </quickstart>
  },
});
// <quickstart> 4
// </quickstart>
await app.listen();
