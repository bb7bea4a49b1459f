import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import javax.security.sasl.SaslServer;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.signer.Aws4Signer;
import software.amazon.awssdk.auth.signer.params.Aws4PresignerParams;
import software.amazon.awssdk.http.SdkHttpFullRequest;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.regions.Region;

/** Accepts a login if the signer that aws-msk-iam-auth uses computes the same fields for the client's time. */
@SuppressWarnings("deprecation") // of that signer
class IamServer implements SaslServer {
    static final String MECHANISM = "AWS_MSK_IAM";
    private static final String VERSION = "2020_10_22";
    private static final String HOST = System.getProperty("iam.host");
    private static final String SECRET_KEY = "made-up-secret";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final DateTimeFormatter DATE = DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssX");

    private boolean isComplete;

    @Override
    public byte[] evaluateResponse(byte[] response) {
        try {
            JsonNode payload = JSON.readTree(response);
            require(payload, "version", VERSION);
            require(payload, "host", HOST);
            sign(payload).forEachRawQueryParameter(
                    (name, values) -> require(payload, name.toLowerCase(Locale.ROOT), values.get(0)));
            isComplete = true;
            return JSON.writeValueAsBytes(Map.of("version", VERSION, "request-id", UUID.randomUUID()));
        } catch (IOException | DateTimeParseException error) {
            throw denied("the payload is malformed");
        }
    }

    private static SdkHttpFullRequest sign(JsonNode payload) {
        Instant signed = DATE.parse(field(payload, "x-amz-date"), Instant::from);
        long seconds = payload.path("x-amz-expires").asLong();
        if (Duration.between(signed, Instant.now()).abs().toSeconds() >= seconds) {
            throw denied("the signature has expired");
        }
        var request = SdkHttpFullRequest.builder()
                .method(SdkHttpMethod.GET)
                .protocol("https")
                .host(HOST)
                .putRawQueryParameter("Action", "kafka-cluster:Connect");
        var parameters = Aws4PresignerParams.builder()
                .awsCredentials(credentials(payload))
                .signingName("kafka-cluster")
                .signingRegion(Region.EU_WEST_1)
                .signingClockOverride(Clock.fixed(signed, ZoneOffset.UTC))
                .expirationTime(signed.plusSeconds(seconds));
        return Aws4Signer.create().presign(request.build(), parameters.build());
    }

    /** As at AWS, the id of a temporary key begins with ASIA. */
    private static AwsCredentials credentials(JsonNode payload) {
        String key = field(payload, "x-amz-credential").split("/")[0];
        if (key.startsWith("ASIA") || payload.has("x-amz-security-token")) {
            return AwsSessionCredentials.create(key, SECRET_KEY, field(payload, "x-amz-security-token"));
        }
        return AwsBasicCredentials.create(key, SECRET_KEY);
    }

    private static String field(JsonNode payload, String name) {
        if (!payload.path(name).isTextual()) {
            throw denied(name + " is missing");
        }
        return payload.get(name).asText();
    }

    private static void require(JsonNode payload, String name, String expected) {
        if (!field(payload, name).equals(expected)) {
            throw denied(name + " is wrong");
        }
    }

    private static SaslAuthenticationException denied(String reason) {
        return new SaslAuthenticationException("Access denied: " + reason);
    }

    @Override
    public String getMechanismName() {
        return MECHANISM;
    }

    @Override
    public boolean isComplete() {
        return isComplete;
    }

    @Override
    public String getAuthorizationID() {
        return System.getProperty("iam.user");
    }

    @Override
    public Object getNegotiatedProperty(String name) {
        return null;
    }

    @Override
    public byte[] wrap(byte[] bytes, int offset, int length) {
        throw new IllegalStateException("no security layer");
    }

    @Override
    public byte[] unwrap(byte[] bytes, int offset, int length) {
        throw new IllegalStateException("no security layer");
    }

    @Override
    public void dispose() {}
}
