package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.ulisesbocchio.jasyptspringboot.annotation.EnableEncryptableProperties;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Locale;
import org.jasypt.encryption.StringEncryptor;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

class RestartTest extends Trial {
    private static final String PASSWORD = "spring.datasource.password";

    @Test
    void whatTheStartHasConsumedWaitsUntilItReturns() throws IOException {
        store("count=1", "host=a");
        start(Consumers.class, "url=//${host}", "--hidden=1");
        store("count=2", "host=b", "cron=0 0 1 * * *", "feature=true", "hidden=2", "later=2", "unused=1", "pool.size=3",
                "logging.level.restarts=debug", "logging.pattern.level=%p");
        awaitRestartKeys("count", "cron", "feature", "host", "logging.pattern.level");
        awaitInstance("outdated");
        assertThat(instances()).contains("\"needsRestart\":[\"count\",");
        assertThat(status(namespace).current()).isFalse();
        assertThat(logLines).anyMatch(line -> line.startsWith("These keys need a restart: count, cron"));
        assertThat(logLines).noneMatch(line -> line.contains("BeanPostProcessor"));

        assertThat(context.getBean("lazy")).isEqualTo("2");
        store("count=1", "host=a", "later=3");
        awaitRestartKeys("later");
        store("count=1", "host=a", "later=2");
        awaitInstance("current");
    }

    @Test
    void theApplicationCorrectsItInBothDirections() throws IOException {
        store("count=1");
        start(Consumers.class, "url=a", "confman.live-keys=cou*", "confman.restart-keys=pool.user-name,other");
        store("count=2", "pool.size=3", "pool.userName=a", "other.deep=1");
        awaitRestartKeys("other.deep", "pool.userName");
    }

    @Test
    void aValueThatASetterRefusesOrIgnoresWaits() throws IOException {
        store("sealed.loud=1", "sealed.silent=1");
        start(Sealing.class);
        FreshBeanTest.Sealed sealed = context.getBean(FreshBeanTest.Sealed.class);
        sealed.isSealed = true;
        store("sealed.loud=2", "sealed.silent=2");
        awaitRestartKeys("sealed.loud", "sealed.silent");
        assertThat(sealed.loud).isEqualTo(1);
        assertThat(sealed.silent).isEqualTo(1);

        store("sealed.loud=1", "sealed.silent=1");
        awaitRestartKeys();
    }

    @Test
    void behindAnUnknownWrapperAllKeysWait() throws IOException {
        store("word=old");
        start(Shouting.class);
        store("word=new");
        awaitRestartKeys("word");
        assertThat(property("word")).isEqualTo("OLD");
    }

    @Test
    void valuesOfJasyptStayDecrypted() throws IOException {
        store("word=ENC(tsrif)", "other=1");
        start(Decrypting.class);
        store("word=ENC(tsrif)", "other=2");
        eventually(() -> assertThat(property("other")).isEqualTo("2"));
        assertThat(property("word")).isEqualTo("first");
        store("word=ENC(dnoces)");
        eventually(() -> assertThat(property("word")).isEqualTo("second"));
        awaitInstance("current");
    }

    @Test
    void aPoolTakesAPasswordOnceItWorks() throws IOException, SQLException {
        HikariDataSource pool = startDatabase();
        store(PASSWORD + "=second", "spring.datasource.hikari.maximum-pool-size=3");
        awaitRestartKeys(PASSWORD);
        assertThat(pool.getPassword()).isEqualTo("first");
        assertThat(pool.getMaximumPoolSize()).isEqualTo(3);

        context.getBean(JdbcTemplate.class).update("set password 'second'");
        awaitRestartKeys();
        pool.getHikariPoolMXBean().softEvictConnections();
        try (Connection connection = pool.getConnection()) {
            assertThat(connection.isValid(0)).isTrue();
        }

        store(PASSWORD + "=second", "spring.datasource.hikari.auto-commit=false");
        awaitRestartKeys("spring.datasource.hikari.auto-commit");
        assertThat(pool.getMaximumPoolSize()).isEqualTo(10);
    }

    @Test
    void aWrongPasswordAbortsItsRollout() throws IOException {
        HikariDataSource pool = startDatabase();
        String id = rollOut(PASSWORD, "fisrt");
        eventually(() -> assertThat(confman("change", "show", id)).contains("draft", "reject"));
        awaitInstance("current");
        assertThat(pool.getPassword()).isEqualTo("first");
    }

    @Test
    void aCanaryTriesThePasswordOfAnUnusedPool() throws IOException {
        startDatabase();
        stop();
        // Without a pool, it does not reject the rollout.
        start(Pool.Application.class);
        String id = rollOut(PASSWORD, "fisrt");
        eventually(() -> assertThat(property(PASSWORD)).isEqualTo("fisrt"));
        stop();
        assertThat(startUnusedPool().isRunning()).isFalse();
        eventually(() -> assertThat(confman("change", "show", id)).contains("draft", "reject"));
    }

    @Test
    void beansFromAnOldCacheAreNotCurrent() throws IOException {
        Path cache = folder.resolve("shop.cache");
        store("count=1");
        start(Consumers.class, "url=a", "confman.cache=" + cache);
        eventually(() -> assertThat(cache).exists());
        stop();
        store("count=2");

        Node.shared().signal("STOP");
        try {
            long beganNs = System.nanoTime();
            start(Consumers.class, "url=a", "confman.cache=" + cache, "confman.timeout=3s");
            // A slow read may take the whole timeout.
            assertThat(Duration.ofNanos(System.nanoTime() - beganNs)).isGreaterThan(Duration.ofMillis(2900));
            assertThat(status(namespace).current()).isFalse();
        } finally {
            Node.shared().signal("CONT");
        }
        awaitRestartKeys("count");
        awaitInstance("outdated");
    }

    private HikariDataSource startDatabase() throws IOException {
        store(PASSWORD + "=first");
        HikariDataSource pool = startUnusedPool();
        context.getBean(JdbcTemplate.class).execute("select 1");
        return pool;
    }

    private HikariDataSource startUnusedPool() throws IOException {
        start(Database.class, "spring.datasource.url=jdbc:h2:mem:" + namespace + ";DB_CLOSE_DELAY=-1",
                "spring.datasource.username=shop");
        return context.getBean(HikariDataSource.class);
    }

    @EnableAutoConfiguration
    static class Database {}

    @EnableConfigurationProperties(FreshBeanTest.Sealed.class)
    static class Sealing {}

    @EnableScheduling
    @Import(Pool.Application.class)
    static class Consumers {
        @Value("${count} ${hidden:0}")
        String count;

        @Autowired
        Environment environment;

        @Bean
        String url() {
            return environment.getProperty("url");
        }

        @Bean
        @ConditionalOnProperty("feature")
        String feature() {
            return "on";
        }

        @Bean
        @Lazy
        String lazy() {
            return environment.getProperty("later");
        }

        @Scheduled(cron = "${cron:-}")
        void job() {}
    }

    @EnableEncryptableProperties
    static class Decrypting {
        @Bean
        StringEncryptor jasyptStringEncryptor() {
            return new StringEncryptor() {
                @Override
                public String encrypt(String text) {
                    return new StringBuilder(text).reverse().toString();
                }

                @Override
                public String decrypt(String text) {
                    return encrypt(text);
                }
            };
        }
    }

    static class Shouting {
        @Bean
        static BeanFactoryPostProcessor wrapper(ConfigurableEnvironment environment) {
            return factory -> environment.getPropertySources().stream()
                    .filter(source -> source.getName().startsWith("confman:"))
                    .forEach(source -> environment.getPropertySources().replace(source.getName(), shouting(source)));
        }

        private static PropertySource<?> shouting(PropertySource<?> inner) {
            return new PropertySource<Object>(inner.getName()) {
                @Override
                public Object getProperty(String key) {
                    return inner.getProperty(key) instanceof String text ? text.toUpperCase(Locale.ROOT) : null;
                }
            };
        }
    }
}
