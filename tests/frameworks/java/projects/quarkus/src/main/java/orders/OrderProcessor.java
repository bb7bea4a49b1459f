package orders;

import jakarta.enterprise.context.ApplicationScoped;

import org.eclipse.microprofile.reactive.messaging.Incoming;

import io.smallrye.reactive.messaging.annotations.Blocking;

/** A bean with one consumer, as in the guide "Getting started with Quarkus Messaging and RabbitMQ". */
@ApplicationScoped
public class OrderProcessor {

    static class InvalidOrder extends RuntimeException {
        InvalidOrder(String name) {
            super("can't handle " + name, new Error("no stock ".repeat(999)));
        }
    }

    @Incoming("requests")
    @Blocking
    public void process(String name) {
        System.out.println("GOT " + name);
        if (name.startsWith("bad") && System.getenv("REPAIRED") == null) {
            throw new InvalidOrder(name);
        }
    }
}
