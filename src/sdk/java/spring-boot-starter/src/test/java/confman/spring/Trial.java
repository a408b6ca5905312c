package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import confman.ConfmanException;
import confman.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.PropertyPlaceholderAutoConfiguration;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.StringUtils;
import org.yaml.snakeyaml.Yaml;

/** Gives each test a namespace of its own, and starts applications that import it. */
abstract class Trial {
    private static final AtomicInteger COUNT = new AtomicInteger();

    final String namespace = "shop" + COUNT.incrementAndGet();
    final List<Set<String>> events = new CopyOnWriteArrayList<>();
    final List<String> logLines = new CopyOnWriteArrayList<>();
    final List<ApplicationListener<?>> listeners = new ArrayList<>();

    @TempDir
    Path folder;

    ConfigurableApplicationContext context;

    @AfterEach
    void stop() {
        if (context != null) {
            context.close();
        }
        Node.forgetIfKilled();
    }

    static void eventually(ThrowingRunnable assertion) {
        await().pollInSameThread()
                .pollInterval(Duration.ofMillis(25))
                .atMost(Duration.ofMinutes(3))
                .untilAsserted(assertion);
    }

    static String confman(String... words) {
        return Node.shared().run(words);
    }

    /** Runs a command that writes. The tests use plain passwords, placeholders, and several spellings of one key. */
    private static String write(String... words) {
        String[] allowed = {
            "--allow-warning=credential", "--allow-warning=broken-reference", "--allow-warning=variable-clash"
        };
        return confman(StringUtils.concatenateStringArrays(words, allowed));
    }

    void set(String key, String value, String... options) {
        write(StringUtils.concatenateStringArrays(new String[] {"set", namespace, key, value}, options));
    }

    void setSecret(String key, String value, String type) throws IOException {
        Path file = Files.writeString(folder.resolve("secret"), value);
        confman("set", namespace, key, "--file", file.toString(), "--secret", "--type", type);
    }

    /** Replaces all entries in one revision. */
    void store(String... lines) throws IOException {
        Path file = Files.write(folder.resolve("entries.properties"), List.of(lines));
        write("import", file.toString(), "--namespace", namespace, "--prune");
    }

    /** Starts a rollout that waits in its only stage, and returns the ID of its change. */
    String rollOut(String key, String value) {
        awaitInstance("current");
        String draft = write("set", namespace, key, value, "--propose", "Try", "--rollout", "100%", "-o", "json");
        String id = new Yaml().<Map<String, Object>>load(draft).get("id").toString();
        write("change", "publish", id);
        return id;
    }

    void awaitInstance(String status) {
        eventually(() -> assertThat(instances()).contains("\"status\":\"" + status + "\""));
    }

    String instances() {
        return StringUtils.trimAllWhitespace(confman("instances", namespace, "-o", "json"));
    }

    /** Settings that begin with two hyphens are arguments. The others are added to the application.properties. */
    void start(Class<?> configuration, String... settings) throws IOException {
        String address = Node.shared().address;
        String[] connection = {"confman.address=" + address, "confman.key=" + Node.KEY, "confman.timeout=60s"};
        startWithoutNode(configuration, StringUtils.concatenateStringArrays(connection, settings));
    }

    void startWithoutNode(Class<?> configuration, String... settings) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("--spring.config.location=" + folder.toUri()));
        List<String> lines = new ArrayList<>(List.of(
                "spring.config.import=confman:" + namespace,
                "spring.main.banner-mode=off",
                "spring.main.web-application-type=none"));
        for (String setting : settings) {
            (setting.startsWith("--") ? arguments : lines).add(setting);
        }
        Files.write(folder.resolve("application.properties"), lines);

        SpringApplication application = new SpringApplication(configuration, Starter.class);
        application.addListeners(this::note);
        listeners.forEach(application::addListeners);
        context = application.run(arguments.toArray(String[]::new));
    }

    String property(String name) {
        return context.getEnvironment().getProperty(name);
    }

    Status status(String of) {
        return context.getBean(ConfmanInstance.class).status().get(of);
    }

    void awaitEvents(int count) {
        eventually(() -> assertThat(events).as(() -> String.join("\n", logLines)).hasSize(count));
    }

    void awaitRestartKeys(String... keys) {
        eventually(() -> assertThat(context.getBean(ConfmanInstance.class).needsRestart())
                .as(() -> String.join("\n", logLines))
                .containsExactly(keys));
    }

    void awaitRejection(String key) {
        eventually(() -> assertThat(status(namespace).error().flatMap(ConfmanException::key))
                .as(() -> String.join("\n", logLines))
                .contains(key));
    }

    private void note(ApplicationEvent event) {
        if (event instanceof ConfmanChangeEvent change) {
            events.add(change.getKeys());
        } else if (event instanceof ApplicationEnvironmentPreparedEvent) {
            captureLog();
        }
    }

    private void captureLog() {
        AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent line) {
                logLines.add(line.getFormattedMessage() + ThrowableProxyUtil.asString(line.getThrowableProxy()));
            }
        };
        appender.start();
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).addAppender(appender);
    }

    @ImportAutoConfiguration({ConfmanAutoConfiguration.class, PropertyPlaceholderAutoConfiguration.class})
    @EnableConfigurationProperties
    static class Starter {}
}
