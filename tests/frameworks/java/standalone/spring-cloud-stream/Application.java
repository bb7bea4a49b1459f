package orders;

import java.util.function.Consumer;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.stream.function.StreamBridge;
import org.springframework.context.annotation.Bean;

/** A consumer with the binder's retries and its dead-letter queue. */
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
        var withoutConsumer = "--spring.cloud.stream.bindings.handle-in-0.consumer.auto-startup=false";
        try (var context = SpringApplication.run(Application.class, withoutConsumer)) {
            for (int number = 0; number < 20; number++) {
                var name = "%s-%02d".formatted(number % 4 == 1 ? "bad" : "ok", number);
                context.getBean(StreamBridge.class).send("orders", name);
            }
        }
    }

    @Bean
    public Consumer<String> handle() {
        return name -> {
            System.out.println("GOT " + name);
            if (name.startsWith("bad") && System.getenv("REPAIRED") == null) {
                throw new InvalidOrder(name);
            }
        };
    }
}
