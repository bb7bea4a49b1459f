[declare] channel.queueDeclare("{queue}", true, false, false, Map.of({arguments}));
[Managed] channel.queueDeclarePassive("{queue}");

try {
    doWork(message);
    channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
} catch (Exception e) {
[plain]     channel.basicReject(delivery.getEnvelope().getDeliveryTag(), false);
[cause]     if (reportFailure(connection, delivery, e)) {
[cause]         channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
[cause]     } else {
[cause]         channel.basicReject(delivery.getEnvelope().getDeliveryTag(), false);
[cause]     }
}
[cause]
[reporting]
[cause] /** Returns whether the dead-letter queue has accepted a copy with the cause. */
[cause] static boolean reportFailure(Connection connection, Delivery delivery, Throwable error) {
[cause]     var headers = new HashMap<>(Objects.requireNonNullElse(delivery.getProperties().getHeaders(), Map.of()));
[cause]     headers.put("x-error-type", error.getClass().getName());
[cause]     headers.put("x-error-message", "%.1000s".formatted(Objects.toString(error.getMessage(), "")));
[cause]     headers.put("x-error-stack", formatChain(error));
[direct]     headers.put("x-error-queue", "{queue in code}");
[direct]     headers.put("x-original-exchange", delivery.getEnvelope().getExchange());
[direct]     headers.put("x-original-routingKey", delivery.getEnvelope().getRoutingKey());
[direct]     headers.remove("CC");
[cause]     headers.put("x-error-time", System.currentTimeMillis());
[cause]     var properties = delivery.getProperties().builder().headers(headers).deliveryMode(2).expiration(null).userId(null);
[sample]     sendSample(connection, headers);
[cause]     try (var publisher = connection.createChannel()) {
[routed]         var returned = new AtomicBoolean(); // The copy is mandatory, so it is returned unless this was the last attempt.
[direct]         var returned = new AtomicBoolean(); // The copy is mandatory, so it is returned if the queue is missing.
[cause]         publisher.addReturnListener(copy -> returned.set(true));
[cause]         publisher.confirmSelect();
[routed]         var routingKey = delivery.getEnvelope().getRoutingKey();
[direct]         var routingKey = "{dlq in code}";
[cause]         publisher.basicPublish("{failure exchange}", routingKey, true, properties.build(), delivery.getBody());
[cause]         return publisher.waitForConfirms(10_000) && !returned.get();
[cause]     } catch (Exception failure) {
[cause]         System.getLogger("redrive").log(System.Logger.Level.WARNING, "cannot report the failure", failure);
[cause]         return false;
[cause]     }
[cause] }
[sample] /** Sends the error without the message. A lost sample does no harm. */
[sample] static void sendSample(Connection connection, Map<String, Object> headers) {
[sample]     var error = new HashMap<>(headers);
[sample]     error.keySet().removeIf(name -> !name.startsWith("x-error-"));
[sample]     var properties = new com.rabbitmq.client.AMQP.BasicProperties.Builder().headers(error).build();
[sample]     try (var publisher = connection.createChannel()) {
[sample]         publisher.confirmSelect();
[sample]         publisher.basicPublish("{errors exchange}", "", properties, new byte[0]);
[sample]         publisher.waitForConfirms(2_000); // Otherwise a late refusal can close the next channel.
[sample]     } catch (Exception failure) {
[sample]         System.getLogger("redrive").log(System.Logger.Level.DEBUG, "cannot send the sample", failure);
[sample]     }
[sample] }
[cause] /** Returns the 2 outermost and 3 innermost exceptions, each shortened to its share of 4,000 characters. */
[cause] static String formatChain(Throwable error) {
[cause]     var chain = new ArrayList<Throwable>();
[cause]     for (; error != null && !chain.contains(error) && chain.size() < 1000; error = error.getCause()) chain.add(error);
[cause]     while (chain.size() > 5) chain.remove(2);
[cause]     int share = 3900 / chain.size();
[cause]     var stack = new StringJoiner("\nCaused by: ");
[cause]     for (var link : chain) {
[cause]         var text = new StringBuilder(String.format("%." + share / 2 + "s\n", link));
[cause]         for (var frame : link.getStackTrace()) text.append("\tat " + frame + "\n");
[cause]         stack.add(text.substring(0, text.lastIndexOf("\n", share)));
[cause]     }
[cause]     return stack.toString();
[cause] }
