package orders;

import java.util.ArrayList;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;

import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.MessageBuilder;
import org.springframework.amqp.core.MessageDeliveryMode;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** An application with one listener, as in the quick tour of Spring AMQP. */
@SpringBootApplication
public class Application {

    static class InvalidOrder extends RuntimeException {
        InvalidOrder(String name) {
            super("can't handle " + name, new Error("no stock ".repeat(999)));
        }
    }

    // <quickstart> 4
    // </quickstart>

    @Autowired
    private RabbitTemplate template;

    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
    }

    private static void doWork(String name) {
        System.out.println("GOT " + name);
        if (name.startsWith("bad") && System.getenv("REPAIRED") == null) {
            throw new InvalidOrder(name);
        }
    }

    // <quickstart> 1 declaration
    @Bean
    public Queue workQueue() {
        return new Queue("orders.queue");
    }
    // </quickstart>

    @RabbitListener(queues = "orders.queue")
    public void handle(String body, Message message) {
        // <quickstart> 3
        doWork(body);
        // </quickstart>
    }
}
