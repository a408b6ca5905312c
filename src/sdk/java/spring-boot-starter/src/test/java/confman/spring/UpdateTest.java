package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import jakarta.validation.constraints.Max;
import jakarta.validation.constraints.Min;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.autoproxy.BeanNameAutoProxyCreator;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.convert.converter.Converter;
import org.springframework.core.env.Environment;
import org.springframework.validation.Errors;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;

class UpdateTest extends Trial {
    @Test
    void beansFollowAndReturnToTheirDefaults() throws IOException {
        store("pool.size=3", "pool.hosts[0]=a", "pool.hosts[1]=b", "pool.weights.a=2", "pool.userName=a");
        start(Pool.Application.class);
        Pool pool = context.getBean(Pool.class);
        LiveProperties<Pool> live = context.getBean(Pool.Application.class).live;
        Pool.Retry retry = pool.getRetry();
        List<String> firstHosts = pool.getHosts();
        Map<String, Integer> firstWeights = pool.getWeights();

        store("pool.size=3", "pool.hosts[0]=a", "pool.weights.b=3", "pool.userName=a", "pool.retry.pause=5s");
        awaitEvents(1);
        assertThat(events.get(0))
                .containsExactly("pool.hosts[1]", "pool.retry.pause", "pool.weights.a", "pool.weights.b");
        assertThat(pool.getHosts()).containsExactly("a");
        assertThat(pool.getWeights()).isEqualTo(Map.of("default", 1, "b", 3));
        assertThat(retry.getPause()).hasSeconds(5);
        assertThat(firstHosts).containsExactly("a", "b");
        assertThat(firstWeights).containsOnlyKeys("default", "a");
        Pool snapshot = live.get();

        store("other=1");
        awaitEvents(2);
        assertThat(pool).usingRecursiveComparison().ignoringFields("sizes").isEqualTo(new Pool());
        assertThat(pool.sizes).containsExactly(3, 10);
        assertThat(live.get().getSize()).isEqualTo(10);
        assertThat(snapshot.getRetry().getPause()).hasSeconds(5);
    }

    @Test
    void onlyWhatAChangeReachesIsTouched() throws IOException {
        set("limit", "3");
        start(Pool.Application.class, "pool.size=${limit}", "pool.user-name=${random.uuid}");
        Pool pool = context.getBean(Pool.class);
        LiveProperties<Pool> live = context.getBean(Pool.Application.class).live;
        Pool snapshot = live.get();
        String userName = pool.getUserName();

        set("other", "1");
        awaitEvents(1);
        assertThat(live.get()).isSameAs(snapshot);

        set("limit", "4");
        awaitEvents(2);
        assertThat(pool.sizes).containsExactly(3, 4);
        assertThat(pool.getUserName()).isEqualTo(userName);
    }

    @Test
    void noBeanSeesAValueThatWouldFailAStart() throws IOException {
        store("limit=3", "count=1");
        start(Beans.class, "pool.size=${limit}");
        String[][] misfits = {
            {"limit", "-777"},
            {"pool.size", "777x"},
            {"pool.retry.pause", "${missing777}"},
            {"pool.hosts[3]", "777"},
            {"pool.userName", "777${pool.user-name}"},
            {"limits.perDay", "777"},
            {"limits.unknown", "777"},
            {"limits.region", "777"},
            {"method.size", "-777"},
            {"lazy.size", "-777"},
            {"injected.size", "777"},
            {"range.low", "777"},
            {"count", "777x"},
            {"logging.level.shop", "777"},
        };
        for (String[] misfit : misfits) {
            store("limit=3", "count=1", "a=innocent", "pool.weights.a=1", misfit[0] + "=" + misfit[1]);
            awaitRejection(misfit[0]);
            assertThat(status(namespace).error().orElseThrow()).hasMessageNotContaining("777").hasNoCause();
            assertThat(property("a")).isNull();
        }
        store("limit=3", "a=innocent");
        awaitRejection("count");

        assertThat(events).isEmpty();
        assertThat(context.getBeansOfType(Pool.class).values()).allSatisfy(pool -> {
            assertThat(pool.sizes).isSubsetOf(3, 20);
            assertThat(pool.getWeights()).containsOnlyKeys("default");
        });
    }

    @Test
    void allKindsOfBeansFollow() throws IOException {
        store("count=1", "method.size=3", "flags.a=1", "logging.level.updates=debug");
        start(Beans.class, "proxied=method");
        Beans beans = context.getBean(Beans.class);

        store("count=1", "limits.per-day=5", "limits.region=eu-west", "injected.size=6", "lazy.size=7", "flags.b=2",
                "logging.level.others=trace");
        awaitEvents(1);
        assertThat(beans.limits.get()).isEqualTo(new Limits(5, new Region("eu", "west")));
        assertThat(AopUtils.isAopProxy(context.getBean("method"))).isTrue();
        assertThat(context.getBean("method", Pool.class).getSize()).isEqualTo(20);
        assertThat(context.getBean(Injected.class).method.get().getSize()).isEqualTo(20);
        assertThat(beans.methodCalls).hasValue(1);
        assertThat(context.getBean(Injected.class).getSize()).isEqualTo(6);
        assertThat(context.getBean("lazy", Pool.class).getSize()).isEqualTo(7);
        assertThat(context.getBean("flags")).isEqualTo(Map.of("b", 2));
        assertThat(LoggerFactory.getLogger("updates").isDebugEnabled()).isFalse();
        assertThat(LoggerFactory.getLogger("others").isTraceEnabled()).isTrue();
    }

    @Test
    void aSetterThatAppendsLosesDeletedItems() throws IOException {
        set("appending.tags", "a,b");
        start(Appending.class);
        set("appending.tags", "c");
        awaitEvents(1);
        assertThat(context.getBean(Appending.class).tags).containsExactly("c");
    }

    @Test
    void aSetterThatConvertsReturnsToItsDefault() throws IOException {
        set("converting.timeout", "3");
        start(Converting.class);
        set("converting.timeout", "-1");
        awaitRejection("converting.timeout");
        assertThat(status(namespace).error().orElseThrow()).hasMessageEndingWith("Min of Converting");

        store("other=1");
        awaitEvents(1);
        assertThat(context.getBean(Converting.class).getTimeout()).isEqualTo(1000);
    }

    @Test
    void aBeanWithinAnotherSeesNoRejectedValue() throws IOException {
        set("outer.pool.size", "3");
        start(Outer.class);
        Pool pool = context.getBean(Pool.class);
        pool.sizes.clear();

        set("outer.pool.size", "0");
        awaitRejection("outer.pool.size");
        set("outer.pool.size", "4");
        awaitEvents(1);
        assertThat(pool.sizes).containsExactly(4);
    }

    @Test
    void aLoggerReturnsToItsOwnLevel() throws IOException {
        set("other", "1");
        start(Starter.class);
        LoggingSystem logging = context.getBean(LoggingSystem.class);
        logging.setLogLevel("quiet", LogLevel.ERROR);

        set("logging.level.quiet", "debug");
        awaitEvents(1);
        store("other=1");
        awaitEvents(2);
        assertThat(logging.getLoggerConfiguration("quiet").getConfiguredLevel()).isEqualTo(LogLevel.ERROR);
    }

    @Test
    void aStuckListenerDelaysNoValues() throws IOException {
        Semaphore release = new Semaphore(0);
        listeners.add(event -> release.acquireUninterruptibly(event instanceof ConfmanChangeEvent ? 1 : 0));
        set("pool.size", "3");
        start(Pool.Application.class);
        set("a", "1");
        awaitEvents(1);

        set("b", "1");
        set("pool.size", "4");
        confman("instances", namespace, "--wait");
        assertThat(context.getBean(Pool.class).getSize()).isEqualTo(4);
        release.release(2);
        awaitEvents(2);
        assertThat(events.get(1)).containsExactly("b", "pool.size");
    }

    @ConfigurationProperties("appending")
    static class Appending {
        final List<String> tags = new ArrayList<>();

        void setTags(List<String> more) {
            tags.addAll(more);
        }
    }

    @Configuration
    @Validated
    @ConfigurationProperties("converting")
    static class Converting {
        private long millis = 1000;

        @Min(0)
        long getTimeout() {
            return millis;
        }

        void setTimeout(long seconds) {
            millis = seconds * 1000;
        }

        /** Makes Spring generate a subclass. */
        @Bean
        String unit() {
            return "ms";
        }
    }

    @ConfigurationProperties(prefix = "outer", ignoreUnknownFields = false)
    static class Outer {
        @Autowired
        Pool pool;

        Pool getPool() {
            return pool;
        }

        @Bean
        @ConfigurationProperties("outer.pool")
        static Pool inner() {
            return new Pool();
        }
    }

    record Region(String area, String zone) {}

    @Validated
    @ConfigurationProperties(prefix = "limits", ignoreUnknownFields = false)
    record Limits(@Max(100) int perDay, Region region) {}

    @ConfigurationProperties("range")
    record Range(int low, int high) implements Validator {
        @Override
        public boolean supports(Class<?> type) {
            return type == Range.class;
        }

        @Override
        public void validate(Object target, Errors errors) {
            if (low > high) {
                errors.reject("order");
            }
        }
    }

    @ConfigurationProperties("injected")
    static class Injected extends Pool {
        final LiveProperties<Pool> method;

        @Autowired
        Injected(LiveProperties<Pool> method) {
            this.method = method;
        }
    }

    @EnableConfigurationProperties({Pool.class, Limits.class, Range.class})
    @Import(Injected.class)
    static class Beans {
        final AtomicInteger methodCalls = new AtomicInteger();

        @Autowired
        LiveProperties<Limits> limits;

        @Value("${count}")
        int count;

        @Bean
        @ConfigurationProperties("method")
        Pool method() {
            methodCalls.incrementAndGet();
            Pool pool = new Pool();
            pool.setSize(20);
            return pool;
        }

        @Bean
        @Lazy
        @ConfigurationProperties("lazy")
        Pool lazy() {
            return new Pool();
        }

        @Bean
        @ConfigurationProperties("flags")
        Map<String, Integer> flags() {
            return new ConcurrentHashMap<>();
        }

        @Bean
        static BeanNameAutoProxyCreator proxies(Environment environment) {
            BeanNameAutoProxyCreator proxies = new BeanNameAutoProxyCreator();
            proxies.setBeanNames(environment.getProperty("proxied", "nothing"));
            return proxies;
        }

        @Bean
        @ConfigurationPropertiesBinding
        static Converter<String, Region> regions() {
            return text -> new Region(text.split("-", -1)[0], text.split("-", -1)[1]);
        }

        @Bean
        static Validator configurationPropertiesValidator() {
            return Validator.forType(Injected.class, (injected, errors) -> {
                if (injected.getSize() > 100) {
                    errors.rejectValue("size", "large");
                }
            });
        }
    }
}
