package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.zaxxer.hikari.HikariDataSource;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.http.ResponseEntity;
import org.springframework.util.StringUtils;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Applications with all of Boot's auto-configuration. They start slowly, so each test checks several things. */
class ActuatorTest extends Trial {
    private final HttpClient client = HttpClient.newHttpClient();

    @ParameterizedTest
    @ValueSource(strings = {"servlet", "reactive"})
    void requestsAreCountedAndALostClientIsNoFailure(String type) throws Exception {
        set("pool.size", "3");
        startServer("spring.main.web-application-type=" + type, "management.endpoints.web.base-path=/");

        assertThat(get("server", "/health")).contains("\"confman\":{", "\"source\":\"cluster\"");
        for (String path : List.of("/status/200", "/status/400", "/missing", "/status/503", "/throws", "/later")) {
            get("server", path);
        }
        eventually(() -> assertThat(nextReport()).contains("\"ok\":3", "\"failed\":3"));

        HttpRequest stream = HttpRequest.newBuilder(uri("server", "/stream")).build();
        // For about one lost client in a thousand, Spring MVC names /error as the URI, and WebFlux reports no end.
        for (int lost = 0; lost < 10; lost++) {
            client.send(stream, HttpResponse.BodyHandlers.ofInputStream()).body().close();
        }
        MeterRegistry meters = context.getBean(MeterRegistry.class);
        eventually(() -> assertThat(meters.find("http.server.requests").tag("uri", "/stream").timer()).isNotNull());
        // Spring may present a lost client as a complete response, which is a success.
        assertThat(nextReport()).contains("\"failed\":3");
    }

    @Test
    void aWholeServiceFollowsAndShowsNoSecret() throws Exception {
        setSecret("vault.token", "hidden-old", "string");
        setSecret("vault.tokens", "hidden-a,hidden-b", "string");
        setSecret("VAULT_LEASE", "777h", "string");
        setSecret("pool", "{\"hosts\":[\"hidden-host\"]}", "json");
        setSecret("spring.datasource.password", "hidden-db", "string");
        set("reference", "x-${vault.token}");
        set("plain", "visible");
        startServer("spring.main.web-application-type=servlet", "management.server.port=0",
                "management.server.address=127.0.0.1", "confman.resolve=true", "pool.user-name=u:${vault.token}");
        HikariDataSource database = context.getBean(HikariDataSource.class);
        database.getConnection().close();

        setSecret("vault.token", "hidden-new", "string");
        awaitEvents(1);
        for (String path : List.of("env", "env/vault.token", "env/vault.lease", "env/confman.key", "configprops")) {
            assertThat(get("management", "/actuator/" + path))
                    .contains("******")
                    .doesNotContain("hidden-", "777h", "777H", Node.KEY);
        }
        assertThat(get("management", "/actuator/env/plain")).contains("visible");

        set("spring.datasource.hikari.auto-commit", "false");
        awaitEvents(2);
        assertThat(get("management", "/actuator/health"))
                .containsPattern("\"needsRestart\":\\[[^]]*\"spring.datasource.hikari.auto-commit\"");
        database.getConnection().close();
        set("spring.datasource.hikari.maximum-pool-size", "0");
        awaitRejection("spring.datasource.hikari.maximum-pool-size");
        set("spring.datasource.hikari.maximum-pool-size", "5");
        awaitEvents(3);
        set("server.port", "abc");
        awaitRejection("server.port");

        Node.shared().kill();
        eventually(() -> assertThat(get("management", "/actuator/health"))
                .contains("\"current\":false")
                .doesNotContain("DOWN"));
    }

    /** A change is reported at once, with the counts. */
    private String nextReport() {
        set("unused", UUID.randomUUID().toString());
        confman("instances", namespace, "--wait");
        return instances();
    }

    private void startServer(String... settings) throws IOException {
        String[] server = {
            "server.address=127.0.0.1",
            "server.port=0",
            "server.shutdown=immediate",
            "management.endpoints.web.exposure.include=health,env,configprops",
            "management.endpoint.health.show-details=always",
            "management.endpoint.env.show-values=always",
            "management.endpoint.configprops.show-values=always",
        };
        start(Service.class, StringUtils.concatenateStringArrays(server, settings));
    }

    private String get(String server, String path) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(uri(server, path)).build();
        return client.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    private URI uri(String server, String path) {
        return URI.create("http://127.0.0.1:" + property("local." + server + ".port") + path);
    }

    @ConfigurationProperties("vault")
    public record Vault(String token, List<String> tokens, Duration lease) {}

    @EnableAutoConfiguration
    @EnableConfigurationProperties({Pool.class, Vault.class})
    @RestController
    static class Service {
        @GetMapping("/status/{code}")
        ResponseEntity<Void> status(@PathVariable int code) {
            return ResponseEntity.status(code).build();
        }

        @GetMapping("/throws")
        String failNow() {
            throw new IllegalStateException("now");
        }

        @GetMapping(path = "/stream", produces = "text/event-stream")
        Flux<Long> stream() {
            return Flux.interval(Duration.ofMillis(20)).onBackpressureDrop();
        }

        @GetMapping("/later")
        Mono<String> failLater() {
            return Mono.error(new IllegalStateException("later"));
        }
    }
}
