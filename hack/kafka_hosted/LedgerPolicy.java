import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Restricts only ledger topics, so that tests can create their other topics freely. */
public class LedgerPolicy implements CreateTopicPolicy {
    @Override
    public void validate(RequestMetadata request) {
        if (!request.topic().endsWith(".redrive")) {
            return;
        }
        if (request.topic().contains("denied")) {
            throw new PolicyViolationException("Order this topic from the platform team");
        }
        for (String name : request.configs().keySet()) {
            if (!name.equals("cleanup.policy")) {
                throw new PolicyViolationException("Only the platform team may set " + name);
            }
        }
    }

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void close() {}
}
