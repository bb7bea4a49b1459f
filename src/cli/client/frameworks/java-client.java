[declare] channel.queueDeclare("{queue}", true, false, false, Map.of({arguments}));
[Managed] channel.queueDeclarePassive("{queue}");

try {
    doWork(message);
    channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
} catch (Exception e) {
    channel.basicReject(delivery.getEnvelope().getDeliveryTag(), false);
}
