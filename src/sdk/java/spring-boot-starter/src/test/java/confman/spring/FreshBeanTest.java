package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import confman.Status;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.autoconfigure.RefreshAutoConfiguration;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

/** After any change, a bean is what a fresh start would make, or the change is rejected, or a key needs a restart. */
class FreshBeanTest extends Trial {
    private static final long SEED = Long.getLong("seed", 1);
    private static final int STEPS = Integer.getInteger("steps", 15);

    /** The first part of a key names its bean. */
    private static final List<String> KEYS = List.of(
            "pool.size", "pool.hosts", "pool.weights.a", "pool.retry.pause", "appending.tags", "converting.timeout",
            "counter.count", "scoped.size", "workers.core-pool-size", "workers.max-pool-size", "workers.queue-capacity",
            "sealed.loud", "sealed.silent", "derived.size", "copied.size", "injected.size", "value.size");
    private static final List<String> ALWAYS_LIVE = List.of("pool", "appending", "converting", "counter", "scoped");

    @Test
    void aRunningBeanEqualsAFreshOne() throws IOException {
        Random random = new Random(SEED);
        Map<String, Integer> entries = new TreeMap<>();
        set("step", "0");
        start(Application.class);
        context.getBean(Sealed.class).isSealed = true;
        for (int step = 1; step <= STEPS; step++) {
            Map<String, Integer> next = new TreeMap<>(entries);
            for (int changes = 1 + random.nextInt(6); changes > 0; changes--) {
                Integer value = random.nextInt(4) == 0 ? null : 1 + random.nextInt(3);
                next.compute(KEYS.get(random.nextInt(KEYS.size())), (key, old) -> value);
            }
            if (random.nextInt(8) == 0) {
                next.put("pool.size", 0);
            }
            next.put("step", step);
            if (isAccepted(next)) {
                entries = next;
            }
            compare(entries, "seed " + SEED + ", step " + step + ", " + entries);
        }
    }

    private boolean isAccepted(Map<String, Integer> entries) throws IOException {
        int eventCount = events.size();
        Status before = status(namespace);
        store(lines(entries).toArray(String[]::new));
        eventually(() -> assertThat(events.size() > eventCount || isRejectedSince(before)).isTrue());
        return events.size() > eventCount;
    }

    private boolean isRejectedSince(Status before) {
        var error = status(namespace).error();
        return error.isPresent() && !error.equals(before.error());
    }

    private void compare(Map<String, Integer> entries, String situation) {
        List<String> waiting = context.getBean(ConfmanInstance.class).needsRestart().stream()
                .map(key -> key.substring(0, key.indexOf('.')))
                .toList();
        assertThat(waiting).as(situation).doesNotContainAnyElementsOf(ALWAYS_LIVE);
        Optional<Map<String, Object>> fresh = freshState(entries);
        if (fresh.isEmpty()) {
            assertThat(waiting).as(situation).isNotEmpty();
            return;
        }
        Map<String, Object> running = stateOf(context);
        running.keySet().removeAll(waiting);
        assertThat(fresh.get()).as(situation).containsAllEntriesOf(running);
    }

    /** It is empty if the start fails. */
    private static Optional<Map<String, Object>> freshState(Map<String, Integer> entries) {
        List<String> settings = new ArrayList<>(lines(entries));
        settings.addAll(List.of("spring.main.web-application-type=none", "spring.main.banner-mode=off"));
        String[] arguments = settings.stream().map(line -> "--" + line).toArray(String[]::new);
        try (var fresh = new SpringApplication(Application.class, Starter.class).run(arguments)) {
            return Optional.of(stateOf(fresh));
        } catch (RuntimeException failure) {
            return Optional.empty();
        }
    }

    private static List<String> lines(Map<String, Integer> entries) {
        return entries.keySet().stream().map(key -> key + "=" + entries.get(key)).toList();
    }

    private static Map<String, Object> stateOf(ApplicationContext beans) {
        Pool pool = beans.getBean(Application.class).pool;
        Sealed sealed = beans.getBean(Sealed.class);
        ThreadPoolExecutor workers = beans.getBean(ThreadPoolTaskExecutor.class).getThreadPoolExecutor();
        Map<String, Object> state = new TreeMap<>();
        state.put("pool", List.of(pool.getSize(), pool.getHosts(), pool.getWeights(), pool.getRetry().getPause()));
        state.put("appending", beans.getBean(UpdateTest.Appending.class).tags);
        state.put("converting", beans.getBean(Converting.class).millis);
        state.put("counter", beans.getBean(CloudTest.Counter.class).count());
        state.put("scoped", beans.getBean("scoped", Sized.class).getSize());
        state.put("workers", List.of(workers.getCorePoolSize(), workers.getMaximumPoolSize(),
                workers.getQueue().remainingCapacity(), workers.getKeepAliveTime(TimeUnit.SECONDS)));
        state.put("sealed", List.of(sealed.loud, sealed.silent));
        state.put("derived", beans.getBean(Derived.class).twice);
        Stream.of("copied", "injected", "value").forEach(name -> state.put(name, beans.getBean(name + "Text")));
        return state;
    }

    static class Sized {
        private int size;

        public int getSize() {
            return size;
        }

        public void setSize(int size) {
            this.size = size;
        }
    }

    @ConfigurationProperties("derived")
    static class Derived extends Sized implements InitializingBean {
        int twice;

        @Override
        public void afterPropertiesSet() {
            twice = 2 * getSize();
        }
    }

    @ConfigurationProperties("copied")
    static class Copied extends Sized {}

    @ConfigurationProperties("injected")
    record Injected(int size) {}

    @ConfigurationProperties("converting")
    static class Converting {
        long millis = 1000;

        long getTimeout() {
            return millis;
        }

        void setTimeout(long seconds) {
            millis = seconds * 1000;
        }
    }

    @ConfigurationProperties("sealed")
    static class Sealed {
        volatile boolean isSealed;
        int loud;
        int silent;

        void setLoud(int value) {
            if (isSealed) {
                throw new IllegalArgumentException("sealed");
            }
            loud = value;
        }

        void setSilent(int value) {
            silent = isSealed ? silent : value;
        }
    }

    @EnableConfigurationProperties({
        Pool.class, UpdateTest.Appending.class, Converting.class, Sealed.class,
        Derived.class, Copied.class, Injected.class
    })
    @Import(RefreshAutoConfiguration.class)
    static class Application {
        @Autowired
        Pool pool;

        @Bean
        @RefreshScope
        CloudTest.Counter counter(@Value("${counter.count:1}") int count, Pool pool) {
            return new CloudTest.Counter(count + 10 * pool.getSize());
        }

        @Bean
        @RefreshScope
        @ConfigurationProperties("scoped")
        Sized scoped() {
            return new Sized();
        }

        @Bean
        @ConfigurationProperties("workers")
        ThreadPoolTaskExecutor workers() {
            return new ThreadPoolTaskExecutor();
        }

        @Bean
        String copiedText(Copied copied) {
            return "size " + copied.getSize();
        }

        @Bean
        String injectedText(Injected injected) {
            return "size " + injected.size();
        }

        @Bean
        String valueText(@Value("${value.size:0}") int size) {
            return "size " + size;
        }
    }
}
