package com.shop;

import com.google.gson.Gson;
import java.net.*;
import java.sql.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.jsoup.Jsoup;

/** Provokes faults in Java libraries. */
public class Consumer {
    record Order(int index, int id, String name, String slug) {}
    interface Handler { void handle(Order order) throws Exception; }
    static final Gson GSON = new Gson();

    static void execute(String sql) throws SQLException {
        try (var connection = DriverManager.getConnection("jdbc:h2:mem:")) {
            connection.createStatement().execute("create table refunds (id int primary key, reason varchar(3))");
            connection.createStatement().execute(sql);
        }
    }
    static void refund(Order order, String amount, String day) {
        try {
            execute("insert into refunds values (" + Integer.parseInt(amount) + ", '" + LocalDate.parse(day) + "')");
        } catch (Exception error) {
            throw new IllegalStateException("Could not refund order " + order.id, error);
        }
    }
    static void getPage(Order order, String status) throws Exception {
        Jsoup.connect(System.getenv("API") + "/pages/" + order.id).header("respond", status).get();
    }
    static void sendReceipt() throws Exception { new URL(System.getenv("MAIL") + "/receipts").openStream(); }
    static void sendReminder() throws Exception { new URL(System.getenv("MAIL") + "/reminders").openStream(); }
    static void findAccount(Order order) { Optional.of(order).filter(o -> o.id < 0).orElseThrow(); }
    static void findPrice(Order order) { Optional.of(order.slug).filter(String::isEmpty).orElseThrow(); }
    static void refuse(String reason) { throw new UnsupportedOperationException(reason); }

    static void provoke(String label, Handler handler) {
        for (var order : GSON.fromJson(System.getenv("ORDERS"), Order[].class)) {
            try {
                handler.handle(order);
            } catch (Exception error) {
                var message = Objects.toString(error.getMessage(), "");
                System.out.println(GSON.toJson(List.of(label, error.getClass().getName(), message, Report.formatChain(error))));
            }
        }
    }

    public static void main(String[] arguments) {
        provoke("plain duplicate", o -> execute("insert into refunds (id) values (" + o.id + "), (" + o.id + ")"));
        provoke("plain json-type", o -> GSON.fromJson("{\"id\": [" + o.id + "]}", Order.class));
        provoke("plain index", o -> new ArrayList<>(List.of(o)).get(o.id));
        provoke("plain async-duration", o -> CompletableFuture.supplyAsync(() -> Duration.parse(o.id + "s")).join());
        provoke("wrapper amount", o -> refund(o, o.id + ",50", "2025-05-01"));
        provoke("wrapper day", o -> refund(o, "1", "5/1" + o.index + "/2025"));
        provoke("wrapper too-long", o -> refund(o, "" + o.id, "2025-05-1" + o.index));
        provoke("status not-found", o -> getPage(o, "404"));
        provoke("status throttled", o -> getPage(o, "429"));
        provoke("status unavailable", o -> getPage(o, "503"));
        provoke("outage mail-down", o -> { if (o.index < 6) sendReceipt(); else sendReminder(); });
        provoke("place account", Consumer::findAccount);
        provoke("place price", Consumer::findPrice);
        provoke("word zone", o -> ZoneId.of(o.slug));
        provoke("word uuid", o -> UUID.fromString(o.name));
        provoke("language frozen", o -> refuse("会员" + "张伟 李娜 王芳 刘洋 陈静".split(" ")[o.index % 5] + "的账户" + o.id + "已冻结"));
        provoke("language late", o -> refuse("退款单" + o.id + "已超期" + (o.index + 1) + "天"));
    }
}
