import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaAlteration.Op;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;

/** SetQuota ADDRESS CLIENT_ID PRODUCE FETCH, in bytes per second. librdkafka lacks this request. */
public class SetQuota {
    public static void main(String[] arguments) throws Exception {
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, arguments[1]));
        var rates = Map.of(
                "producer_byte_rate", Double.valueOf(arguments[2]),
                "consumer_byte_rate", Double.valueOf(arguments[3]));
        var changes = rates.entrySet().stream().map(rate -> new Op(rate.getKey(), rate.getValue())).toList();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(client, changes))).all().get();
            // The broker learns of the change shortly after the controller has confirmed it.
            while (!rates.equals(admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().get(client))) {
                Thread.sleep(20);
            }
        }
    }
}
