package shop;

import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.support.serializer.ErrorHandlingDeserializer;
import org.springframework.kafka.support.serializer.JacksonJsonDeserializer;
import org.springframework.kafka.support.serializer.JacksonJsonSerializer;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.stereotype.Component;

/** Reads and writes values as JSON, so its dead letters have only the fields of {@link Payment}. */
@Configuration
@EnableKafka
public class SpringJsonApplication {
    public record Payment(String id, int total) {}

    private static final Map<String, Object> SETTINGS = Map.of(
            "bootstrap.servers", System.getProperty("address"),
            "auto.offset.reset", "earliest",
            "key.serializer", StringSerializer.class,
            "value.serializer", JacksonJsonSerializer.class,
            "key.deserializer", StringDeserializer.class,
            "value.deserializer", ErrorHandlingDeserializer.class,
            "spring.deserializer.value.delegate.class", JacksonJsonDeserializer.class,
            "spring.json.value.default.type", Payment.class.getName(),
            "spring.json.trusted.packages", "shop");

    @Component
    public static class Listener {
        @RetryableTopic
        @KafkaListener(topics = "${topic}", groupId = "${topic}-billing")
        public void receive(ConsumerRecord<String, Payment> payment) {
            Billing.charge(payment.partition(), payment.key(), payment.value().id());
        }
    }

    @Bean
    KafkaAdmin admin() {
        return new KafkaAdmin(SETTINGS);
    }

    @Bean
    TaskScheduler retryScheduler() {
        return new SimpleAsyncTaskScheduler();
    }

    @Bean
    KafkaTemplate<String, Object> kafkaTemplate() {
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(SETTINGS));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, Payment> kafkaListenerContainerFactory() {
        var containers = new ConcurrentKafkaListenerContainerFactory<String, Payment>();
        containers.setConsumerFactory(new DefaultKafkaConsumerFactory<>(SETTINGS));
        return containers;
    }

    public static void main(String[] arguments) {
        new AnnotationConfigApplicationContext(SpringJsonApplication.class);
    }
}
