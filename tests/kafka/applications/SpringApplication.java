package shop;

import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.stereotype.Component;
import org.springframework.util.backoff.FixedBackOff;

/** Tries each record three times: in place with the profile `blocking`, and through a retry topic with `retryable`. */
@Configuration
@EnableKafka
public class SpringApplication {
    private static final Map<String, Object> SETTINGS = Map.of(
            "bootstrap.servers", System.getProperty("address"),
            "auto.offset.reset", "earliest",
            "key.serializer", StringSerializer.class,
            "value.serializer", StringSerializer.class,
            "key.deserializer", StringDeserializer.class,
            "value.deserializer", StringDeserializer.class);

    @Component
    @Profile("blocking")
    public static class BlockingListener {
        @KafkaListener(topics = "${topic}", groupId = "${topic}-billing")
        public void receive(ConsumerRecord<String, String> payment) {
            Billing.charge(payment.partition(), payment.key(), payment.value());
        }
    }

    @Component
    @Profile("retryable")
    public static class RetryableListener {
        @RetryableTopic
        @KafkaListener(topics = "${topic}", groupId = "${topic}-billing")
        public void receive(ConsumerRecord<String, String> payment) {
            Billing.charge(payment.partition(), payment.key(), payment.value());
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
    KafkaTemplate<String, String> kafkaTemplate() {
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(SETTINGS));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        var recoverer = new DeadLetterPublishingRecoverer(kafkaTemplate());
        var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
        containers.setConsumerFactory(new DefaultKafkaConsumerFactory<>(SETTINGS));
        containers.setCommonErrorHandler(new DefaultErrorHandler(recoverer, new FixedBackOff(0, 2)));
        return containers;
    }

    public static void main(String[] arguments) {
        new AnnotationConfigApplicationContext(SpringApplication.class);
    }
}
