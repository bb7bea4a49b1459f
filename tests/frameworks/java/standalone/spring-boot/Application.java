package orders;

import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.core.TopicExchange;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;

/** A listener with Spring Boot's retries. The profile selects what happens after the last attempt. */
@SpringBootApplication
public class Application {

    static class InvalidOrder extends RuntimeException {
        InvalidOrder(String name) {
            super("can't handle " + name);
        }
    }

    public static void main(String[] args) {
        if (args.length == 0) {
            SpringApplication.run(Application.class);
            return;
        }
        var withoutListener = "--spring.rabbitmq.listener.simple.auto-startup=false";
        try (var context = SpringApplication.run(Application.class, withoutListener)) {
            for (int number = 0; number < 20; number++) {
                var name = "%s-%02d".formatted(number % 4 == 1 ? "bad" : "ok", number);
                context.getBean(RabbitTemplate.class).convertAndSend("shop", "order.placed", name);
            }
        }
    }

    @Bean
    @Profile("reject")
    public Queue deadLetteringQueue() {
        return QueueBuilder.durable("orders").deadLetterExchange("errors").build();
    }

    @Bean
    @Profile("republish")
    public Queue plainQueue() {
        return new Queue("orders");
    }

    @Bean
    @Profile("republish")
    public MessageRecoverer recoverer(RabbitTemplate template) {
        return new RepublishMessageRecoverer(template, "errors");
    }

    @Bean
    public Declarables routing(Queue orders) {
        var shop = new TopicExchange("shop");
        var errors = new TopicExchange("errors");
        var failed = new Queue("failed");
        return new Declarables(shop, errors, failed,
                BindingBuilder.bind(orders).to(shop).with("order.*"),
                BindingBuilder.bind(failed).to(errors).with("#"));
    }

    @RabbitListener(queues = "orders")
    public void handle(String name) {
        System.out.println("GOT " + name);
        if (name.startsWith("bad") && System.getenv("REPAIRED") == null) {
            throw new InvalidOrder(name);
        }
    }
}
