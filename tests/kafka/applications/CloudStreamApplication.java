package shop;

import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.support.KafkaHeaders;
import org.springframework.messaging.Message;

/** A consumer of Spring Cloud Stream. By default, the Kafka binder tries each record three times. */
@SpringBootApplication
public class CloudStreamApplication {
    @Bean
    Consumer<Message<String>> charge() {
        return payment -> {
            int partition = payment.getHeaders().get(KafkaHeaders.RECEIVED_PARTITION, Integer.class);
            byte[] key = payment.getHeaders().get(KafkaHeaders.RECEIVED_KEY, byte[].class);
            Billing.charge(partition, new String(key, StandardCharsets.UTF_8), payment.getPayload());
        };
    }

    public static void main(String[] arguments) {
        SpringApplication.run(CloudStreamApplication.class, arguments);
    }
}
