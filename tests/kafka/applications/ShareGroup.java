package shop;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Rejects the first record of a topic. Arguments: ADDRESS TOPIC GROUP DEAD_LETTER_TOPIC COPIES_RECORD. */
public class ShareGroup {
    public static void main(String[] arguments) throws Exception {
        String address = arguments[0];
        String group = arguments[2];
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", address))) {
            var changes = List.of(
                    set("share.auto.offset.reset", "earliest"),
                    set("errors.deadletterqueue.topic.name", arguments[3]),
                    set("errors.deadletterqueue.copy.record.enable", arguments[4]));
            var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
            admin.incrementalAlterConfigs(Map.of(resource, changes)).all().get();
        }
        Map<String, Object> settings =
                Map.of("bootstrap.servers", address, "group.id", group, "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            consumer.acknowledge(consumer.poll(Duration.ofMinutes(4)).iterator().next(), AcknowledgeType.REJECT);
            consumer.commitSync();
        }
    }

    private static AlterConfigOp set(String name, String value) {
        return new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
    }
}
