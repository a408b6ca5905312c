package confman;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Predicate;

/** Serves polls for the one key {@code size}, and keeps their reports. */
final class FakeNode implements AutoCloseable {
    private final HttpServer server;
    private final ExecutorService executor = Executors.newCachedThreadPool();
    private final List<Json> reports = new ArrayList<>();
    private final Map<String, Object> response = new HashMap<>();
    private int revision;
    private boolean failsNextPoll;

    FakeNode() throws IOException {
        publish(1);
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setExecutor(executor);
        server.createContext("/", this::serve);
        server.start();
    }

    static Confman.Builder client(int port) {
        return Confman.namespace("shop")
                .variables(name -> null)
                .address("127.0.0.1:" + port)
                .key("key")
                .timeout(Duration.ofHours(1));
    }

    Confman.Builder client() {
        return client(port());
    }

    int port() {
        return server.getAddress().getPort();
    }

    synchronized void publish(int size) {
        response.clear();
        offer(size);
    }

    synchronized void publishAfterFailure(int size) {
        failsNextPoll = true;
        publish(size);
    }

    synchronized void rollOut(int size) {
        response.put("rollout", "1:" + revision);
        response.put("published", response.get("items"));
        response.put("publishedTag", response.get("tag"));
        offer(size);
    }

    /** Waits for the first report that has this member. */
    Json awaitReport(String member) throws InterruptedException {
        return awaitReport(report -> report.has(member));
    }

    synchronized Json awaitReport(Predicate<Json> wanted) throws InterruptedException {
        while (reports.stream().noneMatch(wanted)) {
            wait();
        }
        return reports.stream().filter(wanted).findFirst().orElseThrow();
    }

    @Override
    public void close() {
        executor.shutdownNow();
        server.stop(0);
    }

    private void offer(int size) {
        response.put("revision", "1:" + ++revision);
        response.put("tag", "size-" + size);
        response.put("items", List.of(Map.of("key", "size", "type", "string", "value", String.valueOf(size))));
        notifyAll();
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String body = respond(Json.parseObject(new String(exchange.getRequestBody().readAllBytes(), UTF_8)));
            exchange.getResponseHeaders().add("X-Confman-Report-Level", "6");
            // Like many proxies, it sends chunks, and closes the connection.
            exchange.getResponseHeaders().add("Connection", "close");
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(body.getBytes(UTF_8));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized String respond(Json report) throws InterruptedException {
        reports.add(report);
        notifyAll();
        boolean isLast = report.has("leaving") || report.has("crashed");
        while (!isLast && report.string("seen", "").equals(response.get("tag"))) {
            wait();
        }
        if (failsNextPoll) {
            failsNextPoll = false;
            return "";
        }
        return Json.format(response);
    }
}
