from faststream.rabbit import QueueType, RabbitBroker, RabbitQueue

[declare] @broker.subscriber(RabbitQueue("{queue}", QueueType.{TYPE}, durable=True, arguments={{arguments}}))
[Managed] @broker.subscriber(RabbitQueue("{queue}", QueueType.{TYPE}, declare=False))
