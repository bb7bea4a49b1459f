import java.security.Provider;
import java.security.Security;
import java.util.Map;
import javax.security.auth.callback.CallbackHandler;
import javax.security.sasl.SaslServer;
import javax.security.sasl.SaslServerFactory;
import org.apache.kafka.common.security.plain.PlainLoginModule;

/** Registers IamServer when Kafka loads this login module. */
public class IamServerModule extends PlainLoginModule implements SaslServerFactory {
    static {
        Provider provider = new Provider("IamServer", "1", "An imitation of Amazon MSK's login") {};
        provider.put("SaslServerFactory." + IamServer.MECHANISM, IamServerModule.class.getName());
        Security.addProvider(provider);
    }

    @Override
    public SaslServer createSaslServer(
            String mechanism, String protocol, String host, Map<String, ?> properties, CallbackHandler handler) {
        return new IamServer();
    }

    @Override
    public String[] getMechanismNames(Map<String, ?> properties) {
        return new String[] {IamServer.MECHANISM};
    }
}
