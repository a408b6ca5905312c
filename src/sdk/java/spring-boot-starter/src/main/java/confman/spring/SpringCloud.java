package confman.spring;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.Scope;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The parts of Spring Cloud that matter to an update. Without it, these methods do nothing. */
final class SpringCloud {
    private static final String REFRESH_SCOPE = "refresh";
    private static final String NEVER_REFRESHABLE = "spring.cloud.refresh.never-refreshable";

    private final ConfigurableEnvironment environment;
    private final ConfigurableListableBeanFactory factory;

    SpringCloud(ConfigurableApplicationContext context) {
        this.environment = context.getEnvironment();
        this.factory = context.getBeanFactory();
    }

    /** Sends no {@code EnvironmentChangeEvent}: Spring Cloud would then destroy and bind all properties beans. */
    void renewRefreshScope() {
        Scope scope = factory.getRegisteredScope(REFRESH_SCOPE);
        if (scope == null) {
            return;
        }
        ReflectionUtils.invokeMethod(ClassUtils.getMethod(scope.getClass(), "refreshAll"), scope);
        // As at the start. Otherwise only a request would find out that a bean cannot be created.
        for (String name : factory.getBeanDefinitionNames()) {
            BeanDefinition definition = factory.getBeanDefinition(name);
            if (REFRESH_SCOPE.equals(definition.getScope()) && !definition.isLazyInit()) {
                factory.getBean(name);
            }
        }
    }

    /**
     * On Boot 4, {@code /actuator/refresh} gives a proxy a new target from its class alone. That would empty a
     * validated properties bean of a {@code @Bean} method, so those are taken out of the refresh.
     */
    void protectFromRefresh(Set<String> propertiesBeans) {
        if (factory.getRegisteredScope(REFRESH_SCOPE) == null || SpringBootVersion.getVersion().startsWith("3.")) {
            return;
        }
        List<String> endangered = propertiesBeans.stream()
                .filter(name -> factory.getBeanDefinition(name).getFactoryMethodName() != null)
                .filter(name -> AopUtils.isAopProxy(factory.getSingleton(name)))
                .toList();
        if (!endangered.isEmpty()) {
            String others = environment.getProperty(NEVER_REFRESHABLE, "com.zaxxer.hikari.HikariDataSource");
            Map<String, Object> setting = Map.of(NEVER_REFRESHABLE, others + "," + String.join(",", endangered));
            environment.getPropertySources().addFirst(new MapPropertySource("confmanNeverRefreshable", setting));
        }
    }
}
