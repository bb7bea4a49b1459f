package shop;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/** A connector that reports its failures to Connect, which writes them to the dead-letter topic. */
public class BillingSink extends SinkConnector {
    public static class BillingTask extends SinkTask {
        @Override
        public void put(Collection<SinkRecord> payments) {
            for (SinkRecord payment : payments) {
                try {
                    Billing.charge(payment.kafkaPartition(), payment.key(), payment.value());
                } catch (RuntimeException error) {
                    context.errantRecordReporter().report(payment, error);
                }
            }
        }

        @Override
        public String version() {
            return "1";
        }

        @Override
        public void start(Map<String, String> settings) {}

        @Override
        public void stop() {}
    }

    @Override
    public Class<BillingTask> taskClass() {
        return BillingTask.class;
    }

    @Override
    public List<Map<String, String>> taskConfigs(int maxTasks) {
        return List.of(Map.of());
    }

    @Override
    public ConfigDef config() {
        return new ConfigDef();
    }

    @Override
    public String version() {
        return "1";
    }

    @Override
    public void start(Map<String, String> settings) {}

    @Override
    public void stop() {}
}
