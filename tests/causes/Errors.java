// Prints [cause, type, message] for each scenario and input.
import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.LocalDate;
import java.util.*;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.web.client.RestTemplate;

public class Errors {
    public record Input(String id, int number, String token, String sku, String name, String email, String time) {}
    public record Item(int quantity) {}
    public record Order(UUID id, List<Item> items) {}
    interface Scenario { void run(Input x) throws Exception; }

    static final ObjectMapper JSON = new ObjectMapper();
    static final String API = System.getenv("API_URL");
    static Connection db;

    static void sql(String query, Object... values) throws Exception {
        try (var statement = db.prepareStatement(query)) {
            for (int i = 0; i < values.length; i++) statement.setObject(i + 1, values[i]);
            statement.execute();
        }
    }

    static void get(String url, int timeoutMillis) {
        var factory = new SimpleClientHttpRequestFactory();
        factory.setReadTimeout(timeoutMillis);
        new RestTemplate(factory).getForObject(url, String.class);
    }

    static String closedUrl() throws Exception {
        try (var listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            return "http://127.0.0.1:" + listener.getLocalPort();
        }
    }

    static Order decode(String text) throws Exception {
        return JSON.readValue(text.replace('\'', '"'), Order.class);
    }

    public static void main(String[] args) throws Exception {
        db = DriverManager.getConnection(System.getenv("DATABASE_URL").replace("postgres://shop@", "jdbc:postgresql://"), "shop", "");
        var scenarios = new LinkedHashMap<String, Scenario>();
        scenarios.put("jdbc/unique-email", x -> sql("insert into customers values (gen_random_uuid(), ?)", x.email));
        scenarios.put("jdbc/unique-id", x -> sql("insert into customers values (?::uuid)", x.id));
        scenarios.put("jdbc/negative-total", x -> sql("insert into orders (note, total) values (?, ?)", x.name, -x.number));
        scenarios.put("jdbc/null-total", x -> sql("insert into orders (note, total) values (?, null)", x.name));
        scenarios.put("jdbc/null-currency", x -> sql("insert into orders (note, currency) values (?, null)", x.name));
        scenarios.put("spring/404", x -> get(API + "/customers/" + x.token, 10000));
        scenarios.put("spring/429", x -> get(API + "/charges/" + x.id, 10000));
        scenarios.put("spring/503", x -> get(API + "/stock/" + x.sku, 10000));
        scenarios.put("spring/timeout", x -> get(API + "/reports/" + x.number, 100));
        scenarios.put("spring/refused", x -> get(closedUrl() + "/orders/" + x.id, 10000));
        scenarios.put("jackson/unknown-coupon", x -> decode("{'coupon': '" + x.token + "', 'id': '" + x.id + "'}"));
        scenarios.put("jackson/unknown-email", x -> decode("{'email': '" + x.email + "', 'id': '" + x.id + "'}"));
        scenarios.put("jackson/token-as-id", x -> decode("{'id': '" + x.token + "'}"));
        scenarios.put("jackson/sku-as-quantity", x -> decode("{'items': [" + "{},".repeat(x.number % 12) + "{'quantity': '" + x.sku + "'}]}"));
        scenarios.put("jackson/plain-text", x -> JSON.readTree(x.name));
        scenarios.put("runtime/null-items", x -> decode("{}").items().size());
        scenarios.put("runtime/index", x -> new ArrayList<>(Collections.nCopies(x.number % 12, x)).get(x.name.length() + 12));
        scenarios.put("runtime/sku-as-decimal", x -> new BigDecimal(x.sku));
        scenarios.put("runtime/date-format", x -> LocalDate.parse(x.time));
        scenarios.put("runtime/missing-file", x -> Files.readString(Path.of("receipts", x.token, x.number + ".xml")));

        for (var scenario : scenarios.entrySet()) {
            for (var input : JSON.readValue(System.getenv("INPUTS"), Input[].class)) {
                try {
                    scenario.getValue().run(input);
                } catch (Exception error) {
                    var sample = List.of("java/" + scenario.getKey(), error.getClass().getName(), error.getMessage());
                    System.out.writeBytes(JSON.writeValueAsBytes(sample));
                    System.out.println();
                    continue;
                }
                throw new IllegalStateException(scenario.getKey() + " did not fail");
            }
        }
    }
}
