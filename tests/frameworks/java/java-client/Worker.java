import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DeliverCallback;
import com.rabbitmq.client.Delivery;

/** A worker as in RabbitMQ's tutorial on work queues. */
public class Worker {

    static class InvalidOrder extends RuntimeException {
        InvalidOrder(String name) {
            super("can't handle " + name, new Error("no stock ".repeat(999)));
        }
    }

    // <quickstart> 3
    // </quickstart>

    public static void main(String[] args) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(System.getenv("AMQP_URL"));
        Connection connection = factory.newConnection();
        Channel channel = connection.createChannel();
        // <quickstart> 1 declaration
        channel.queueDeclare("orders.queue", true, false, false, null);
        // </quickstart>
        channel.basicQos(1);

        DeliverCallback deliverCallback = (consumerTag, delivery) -> {
            String message = new String(delivery.getBody(), "UTF-8");
            // <quickstart> 2
            try {
                doWork(message);
            } finally {
                channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
            }
            // </quickstart>
        };
        channel.basicConsume("orders.queue", false, deliverCallback, consumerTag -> { });
    }

    private static void doWork(String task) {
        System.out.println("GOT " + task);
        if (task.startsWith("bad") && System.getenv("REPAIRED") == null) {
            throw new InvalidOrder(task);
        }
    }
}
