package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import jakarta.validation.constraints.Min;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.cloud.autoconfigure.ConfigurationPropertiesRebinderAutoConfiguration;
import org.springframework.cloud.autoconfigure.RefreshAutoConfiguration;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.context.annotation.Bean;
import org.springframework.util.Assert;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor;

class CloudTest extends Trial {
    @Test
    void theRefreshScopeIsRenewed() throws IOException {
        store("count=1", "scoped.size=3");
        start(Cloud.class);
        store("count=2");
        awaitEvents(1);
        assertThat(context.getBean(Counter.class).count()).isEqualTo(2);
        assertThat(context.getBean("scoped", Pool.class).getSize()).isEqualTo(10);

        store("count=x", "a=innocent");
        awaitRejection("count");
        store("count=2", "a=innocent", "scoped.size=0");
        awaitRejection("scoped.size");
        assertThat(context.getBean(Counter.class).count()).isEqualTo(2);
    }

    @Test
    void aBeanThatAChangeDoesNotReachStays() throws IOException {
        store("count=1");
        start(Cloud.class);
        Object counter = context.getBean("scopedTarget.counter");
        store("count=1", "scoped.size=3", "method.size=3", "logging.level.cloud=debug");
        awaitEvents(1);
        assertThat(context.getBean("scopedTarget.counter")).isSameAs(counter);
        assertThat(context.getBean("scoped", Pool.class).getSize()).isEqualTo(3);
    }

    @Test
    void aBeanThatCannotBeRenewedAbortsTheRollout() throws IOException {
        set("count", "1");
        start(Cloud.class);
        String id = rollOut("count", "0");
        eventually(() -> assertThat(confman("change", "show", id)).contains("draft", "reject"));
        awaitEvents(2);
        assertThat(context.getBean(Counter.class).count()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRefreshChangesNothing(boolean hasBootstrap) throws IOException {
        store("count=1", "method.size=3");
        start(Cloud.class, "--spring.cloud.bootstrap.enabled=" + hasBootstrap,
                "--spring.config.import=confman:" + namespace);
        Plain pool = context.getBean(Plain.class);
        set("method.size", "0");
        awaitRejection("method.size");

        assertThat(context.getBean(ContextRefresher.class).refresh()).doesNotContain("method.size", "count");
        assertThat(property("method.size")).isEqualTo("3");
        assertThat(pool.getSize()).isEqualTo(3);

        store("count=1");
        awaitEvents(1);
        assertThat(pool.getSize()).isEqualTo(10);
        stop();
        awaitInstance("left");
    }

    static class Counter {
        private final int count;

        Counter(int count) {
            Assert.isTrue(count > 0, "the count must be positive");
            this.count = count;
        }

        int count() {
            return count;
        }
    }

    /** Unlike {@link Pool}, only its {@code @Bean} method makes it a properties bean. */
    @Validated
    static class Plain {
        @Min(1)
        private int size = 10;

        public int getSize() {
            return size;
        }

        public void setSize(int size) {
            this.size = size;
        }
    }

    @ImportAutoConfiguration({RefreshAutoConfiguration.class, ConfigurationPropertiesRebinderAutoConfiguration.class})
    static class Cloud {
        @Bean
        @RefreshScope
        Counter counter(@Value("${count}") int count) {
            return new Counter(count);
        }

        @Bean
        @RefreshScope
        @ConfigurationProperties("scoped")
        Pool scoped() {
            return new Pool();
        }

        @Bean
        @ConfigurationProperties("method")
        Plain method() {
            return new Plain();
        }

        @Bean
        static MethodValidationPostProcessor proxies() {
            return new MethodValidationPostProcessor();
        }
    }
}
