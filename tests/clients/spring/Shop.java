package probe;

import jakarta.validation.constraints.Positive;
import java.util.List;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.validation.annotation.Validated;

/** An ordinary application. It binds the properties below {@code pool} to two beans. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
class Shop {
    /** A refresh binds this object again. */
    @Bean
    @ConditionalOnProperty("plain-bean")
    Pool plain() {
        return new Pool();
    }

    /** A refresh discards this object, and the next call creates another. */
    @Bean
    @RefreshScope
    Pool scoped() {
        return new Pool();
    }

    record Values(Integer size, Integer maxAge, String name, List<String> hosts) {}

    @Validated
    @ConfigurationProperties("pool")
    static class Pool {
        @Positive private Integer size;
        private Integer maxAge;
        private String name;
        private List<String> hosts;

        public Integer getSize() {
            return size;
        }

        public void setSize(Integer size) {
            this.size = size;
        }

        public Integer getMaxAge() {
            return maxAge;
        }

        public void setMaxAge(Integer maxAge) {
            this.maxAge = maxAge;
        }

        public String getName() {
            return name;
        }

        public void setName(String name) {
            this.name = name;
        }

        public List<String> getHosts() {
            return hosts;
        }

        public void setHosts(List<String> hosts) {
            this.hosts = hosts;
        }

        public Values values() {
            return new Values(size, maxAge, name, hosts);
        }
    }
}
