package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.MapPropertySource;

class ImportTest extends Trial {
    @Test
    void entriesBeatLocalFilesAndLoseToArguments() throws IOException {
        store("a=confman", "b=confman", "c=confman", "d=${local}");
        Files.writeString(folder.resolve("application-prod.properties"), "b=profile");
        start(Starter.class, "a=file", "--c=argument", "local=${a}", "--spring.profiles.active=prod");

        assertThat(Stream.of("a", "b", "c", "d").map(this::property))
                .containsExactly("confman", "confman", "argument", "confman");
    }

    @Test
    void propertiesAreThoseOfTheNodesOwnRoute() throws Exception {
        String parent = namespace + "-parent";
        confman("set", parent, "app", "--type", "json", """
                {"hosts":["a","b"],"ports":[1,2],"max-age":1,"tls":{"port":1},"kept":{"[a.b]":1.50},"csv":["a"]}""");
        confman("set", parent, "pages[404]", "missing");
        store("app.hosts[0]=c", "app.ports[1]=3", "app.maxAge=2", "app.csv=x,y", "a=1", "a.b=2", "pages.x=y", "db.z=9");
        set("app.tls", "null", "--type", "json");
        set("db", "x: yes\ny: 010\nz: 1\nday: 2020-01-02\nnone: []\n---\nx: no", "--type", "yaml");
        confman("namespaces", "set", namespace, "--parent", parent);
        confman("set", namespace + "/prod", "a.b", "prod");
        confman("set", namespace + "/eu", "a.b", "eu");
        start(Starter.class, "spring.profiles.active=prod,eu,missing");

        URI file = URI.create("http://" + Node.shared().address + "/spring/-/" + namespace + "-prod,eu.properties");
        HttpRequest request = HttpRequest.newBuilder(file).header("X-API-Key", Node.KEY).build();
        Properties expected = new Properties();
        expected.load(HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofInputStream()).body());
        Properties actual = new Properties();
        var source = (MapPropertySource) context.getEnvironment().getPropertySources().get("confman:" + namespace);
        source.getSource().forEach((name, value) -> actual.setProperty(name, value.toString()));
        assertThat(actual).isEqualTo(expected).containsEntry("a.b", "eu");
    }

    @Test
    void variablesBindAndOverrideOtherSpellings() throws IOException {
        confman("set", namespace + "-parent", "pool", "{\"user-name\":\"a\",\"hosts\":[\"a\"]}", "--type", "json");
        store("POOL_SIZE=3", "POOL_USER_NAME=b", "POOL_HOSTS=b,c", "MAX_CONNS=4");
        confman("namespaces", "set", namespace, "--parent", namespace + "-parent");
        start(Pool.Application.class);
        Pool pool = context.getBean(Pool.class);
        assertThat(pool.getUserName()).isEqualTo("b");
        assertThat(pool.getHosts()).containsExactly("b", "c");
        assertThat(property("max-conns")).isEqualTo("4");

        set("POOL_SIZE", "5");
        awaitEvents(1);
        store("POOL_SIZE=0", "MAX_CONNS=5");
        awaitRejection("POOL_SIZE");
        assertThat(pool.sizes).containsExactly(3, 5);
    }

    @Test
    void aProfileDocumentImportsWithAPlaceholder() throws IOException {
        confman("set", namespace + "/eu", "a", "eu");
        start(Starter.class, "spring.config.import=", "env=eu", "--spring.profiles.active=prod@1",
                "#---", "spring.config.activate.on-profile=prod@1",
                "spring.config.import=confman:" + namespace + "/${env}",
                "#---", "spring.config.activate.on-profile=dev", "spring.config.import=confman:missing");
        assertThat(property("a")).isEqualTo("eu");
    }

    @Test
    void theNamespaceOfAProfileIsEnough() throws IOException {
        confman("set", namespace + "/prod", "a", "prod");
        start(Starter.class, "spring.profiles.active=prod");
        assertThat(property("a")).isEqualTo("prod");

        set("a", "base");
        assertThat(instances()).contains("\"items\":[]");
    }

    @Test
    void onlyAnOptionalImportMayBeMissing() throws IOException {
        String optional = "spring.config.import=optional:confman:" + namespace;
        start(Starter.class, optional);
        assertThat(logLines).anyMatch(line -> line.startsWith("Starting without optional:confman:"));

        assertThatThrownBy(() -> start(Starter.class, optional, "confman.key=wrong")).isInstanceOf(ImportFailure.class);
        assertThatThrownBy(() -> start(Starter.class)).hasMessageContaining("Cannot import confman:" + namespace);
        assertThat(logLines).anyMatch(line -> line.contains("create the namespace"));
    }

    @Test
    void importsAreValidatedTogether() throws IOException {
        String other = namespace + "-other";
        set("pool.size", "3");
        confman("set", other, "pool.size", "2");
        start(Pool.Application.class, "spring.config.import=confman:" + other + ",confman:" + namespace);

        set("pool.size", "${limit}");
        awaitRejection("pool.size");
        assertThat(status(other).error()).isEmpty();

        confman("set", other, "limit", "4");
        eventually(() -> assertThat(context.getBean(Pool.class).sizes).containsExactly(3, 4));
        awaitInstance("current");
    }

    @Test
    void secretsAreLiteral() throws IOException {
        String secret = "a${x:y}b\\${c${d}}${e";
        setSecret("pool.user-name", secret, "string");
        start(Literal.class, "copy=${pool.user-name}");

        assertThat(context.getBean(Pool.class).getUserName()).isEqualTo(secret);
        assertThat(property("pool.user-name")).isEqualTo(secret);
        assertThat(context.getBean(Literal.class).copy).isEqualTo(secret);
    }

    @Test
    void aFileReplacesTheCluster() throws IOException {
        Path file = Files.writeString(folder.resolve("shop.json"), "{\"pool\":{\"size\":7}}");
        startWithoutNode(Pool.Application.class, "--confman.file=" + file);
        assertThat(context.getBean(Pool.Application.class).live.get().getSize()).isEqualTo(7);
    }

    @Test
    void aProfileSwitchesTheImportsOff() throws IOException {
        Files.writeString(folder.resolve("application-test.properties"), "confman.enabled=false\npool.size=6");
        startWithoutNode(Pool.Application.class, "--spring.profiles.active=test", "confman.file=missing.json");
        assertThat(context.getBean(Pool.Application.class).live.get().getSize()).isEqualTo(6);
    }

    @Test
    void aFixedBeanTakesPrecedence() throws IOException {
        startWithoutNode(FixedPool.class, "confman.enabled=false", "pool.size=6");
        assertThat(context.getBean(Pool.Application.class).live.get().getSize()).isEqualTo(10);
    }

    @EnableConfigurationProperties(Pool.class)
    static class Literal {
        @Value("${copy}")
        String copy;
    }

    @Import(Pool.Application.class)
    static class FixedPool {
        @Bean
        LiveProperties<Pool> fixed() {
            return LiveProperties.fixed(new Pool());
        }
    }
}
