package shop;

import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;

/** Writes an invoice for each payment. Kafka Streams copies the payment's headers to the invoice. */
public class StreamsApplication {
    static class InvoiceProcessor extends ContextualFixedKeyProcessor<String, String, String> {
        @Override
        public void process(FixedKeyRecord<String, String> payment) {
            int partition = context().recordMetadata().orElseThrow().partition();
            Billing.charge(partition, payment.key(), payment.value());
            context().forward(payment.withValue("invoice of " + payment.value()));
        }
    }

    public static void main(String[] arguments) {
        String topic = System.getProperty("topic");
        var builder = new StreamsBuilder();
        builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
                .processValues(InvoiceProcessor::new)
                .to(topic + "-invoices", Produced.with(Serdes.String(), Serdes.String()));
        var settings = new StreamsConfig(Map.of(
                "bootstrap.servers", System.getProperty("address"),
                "application.id", topic + "-billing",
                "state.dir", "state",
                "processing.exception.handler", System.getProperty("handler"),
                "errors.dead.letter.queue.topic.name", topic + "-dlt"));
        new KafkaStreams(builder.build(), settings).start();
    }
}
