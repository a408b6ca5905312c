package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import confman.Status;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.BeansException;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationPreparedEvent;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.util.Assert;

class LifecycleTest extends Trial {
    @Test
    void anInvalidOverlayAbortsItsRolloutWithTheKey() throws IOException {
        set("pool.size", "3");
        start(Pool.Application.class);
        String id = rollOut("pool.size", "0");

        eventually(() -> assertThat(confman("change", "show", id)).contains("draft", "reject"));
        eventually(() -> assertThat(logLines).anyMatch(line -> line.contains("this canary rejects pool.size")));
        assertThat(context.getBean(Pool.class).sizes).containsExactly(3);
        stop();
        awaitInstance("left");
    }

    @Test
    void beansReturnAfterAnAbortOrARejection() throws IOException {
        set("pool.size", "3");
        start(Pool.Application.class);
        String id = rollOut("pool.size", "4");
        awaitEvents(1);
        confman("change", "abort", id);
        awaitEvents(2);

        rollOut("pool.size", "5");
        awaitEvents(3);
        context.getBean(ConfmanInstance.class).reject("too slow");
        awaitEvents(4);
        assertThat(context.getBean(Pool.class).sizes).containsExactly(3, 4, 3, 5, 3);
    }

    @ParameterizedTest
    @ValueSource(classes = {
        ApplicationEnvironmentPreparedEvent.class, ContextRefreshedEvent.class, ApplicationReadyEvent.class
    })
    void aFailedStartOnAnOverlayIsACrash(Class<?> phase) throws IOException {
        set("pool.size", "3");
        start(Starter.class);
        String id = rollOut("pool.size", "4");
        awaitEvents(1);

        listeners.add(event -> Assert.state(!phase.isInstance(event), "the start fails"));
        assertThatThrownBy(() -> start(Starter.class)).hasMessage("the start fails");
        eventually(() -> assertThat(confman("change", "show", id)).contains("draft", "crashed"));
    }

    @Test
    void aChangeDuringTheStartFollowsIt() throws IOException {
        set("pool.size", "3");
        listeners.add(event -> {
            if (event instanceof ApplicationPreparedEvent) {
                set("pool.size", "4");
                awaitInstance("outdated");
            }
        });
        start(Pool.Application.class);
        awaitEvents(1);
        assertThat(context.getBean(Pool.class).sizes).containsExactly(3, 4);
    }

    @Test
    void theCacheKeepsTheLastGoodValues() throws IOException {
        Path file = folder.resolve("shop.cache");
        String cache = "--confman.cache=" + file;
        String profiles = "spring.profiles.active=prod,missing";
        set("pool.size", "3");
        confman("set", namespace + "/prod", "a", "prod");
        start(Pool.Application.class, cache, profiles);
        eventually(() -> assertThat(folder.resolve("shop.cache." + namespace + "%2Fprod")).exists());
        set("pool.size", "0");
        awaitRejection("pool.size");
        stop();

        assertThatThrownBy(() -> start(Pool.Application.class, cache)).isInstanceOf(BeansException.class);
        assertThatThrownBy(() -> start(Pool.Application.class, cache, "spring.main.lazy-initialization=true"))
                .hasMessageContaining("pool.size");

        Node.shared().kill();
        start(Pool.Application.class, cache, profiles, "confman.timeout=500ms");
        assertThat(status(namespace).source()).isEqualTo(Status.Source.CACHE);
        assertThat(context.getBean(Pool.class).getSize()).isEqualTo(3);
        assertThat(property("a")).isEqualTo("prod");
    }

    @Test
    void aFailedStartLogsNoSecret() throws IOException {
        setSecret("pool.size", "hunter2", "string");
        assertThatThrownBy(() -> start(Pool.Application.class)).isInstanceOf(BeansException.class);
        assertThat(String.join("\n", logLines)).contains("pool.size").doesNotContain("hunter2");
    }

    @Test
    void aFailedStartLogsItsTraceWithoutTheItemsOfASecret() throws IOException {
        setSecret("door.pins", "1234,hunter2", "string");
        assertThatThrownBy(() -> start(Doors.class)).isInstanceOf(BeansException.class);
        assertThat(String.join("\n", logLines)).doesNotContain("hunter2").contains("door.pins", "\tat ");
    }

    @Test
    void itNeedsNoOptionalLibrary() throws Exception {
        Pattern needed = Pattern.compile(
                "(confman-core|spring-(boot|boot-autoconfigure|core|beans|context|aop|expression|jcl)|commons-logging"
                        + "|snakeyaml|micrometer-(observation|commons))-[0-9].*");
        String classPath = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator, -1))
                .filter(path -> !path.endsWith(".jar") || needed.matcher(new File(path).getName()).matches())
                .collect(Collectors.joining(File.pathSeparator));
        set("worker.jobs", "3");
        Path output = folder.resolve("output");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp", classPath, Worker.class.getName(),
                        "--spring.config.import=confman:" + namespace,
                        "--confman.address=" + Node.shared().address,
                        "--confman.key=" + Node.KEY,
                        "--confman.timeout=60s")
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            eventually(() -> assertThat(output).content().contains("Started"));
            set("worker.jobs", "4");
            eventually(() -> assertThat(output).content().contains("jobs=4"));
            process.destroy();
            awaitInstance("left");
        } finally {
            process.destroyForcibly();
        }
    }

    @ConfigurationProperties("door")
    record Door(List<Integer> pins) {}

    @EnableConfigurationProperties(Door.class)
    static class Doors {}
}
