package shop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Fails as the file `fault` says, and appends each attempt to the file `attempts-FAULT`. */
final class Billing {
    static synchronized void charge(int partition, Object key, Object value) {
        String fault;
        try {
            fault = Files.readString(Path.of("fault"));
            Files.writeString(Path.of("attempts-" + fault), partition + " " + key + " " + value + "\n",
                    StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        if (fault.equals("database")) {
            throw new IllegalStateException("the database is down");
        }
        if (fault.equals("rate")) {
            throw new ArithmeticException("the exchange rate is zero");
        }
    }
}
