package confman.spring;

import java.lang.reflect.Method;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.Scope;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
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

    static boolean isRefreshScoped(ConfigurableListableBeanFactory factory, String name) {
        return factory.containsBeanDefinition(name) && REFRESH_SCOPE.equals(factory.getBeanDefinition(name).getScope());
    }

    /** The beans of the refresh scope among these, and among all that depend on them. */
    Set<String> refreshBeansBehind(Collection<String> changed) {
        Set<String> reached = new LinkedHashSet<>();
        Deque<String> open = new ArrayDeque<>(changed);
        while (!open.isEmpty()) {
            String name = open.pop();
            if (reached.add(name)) {
                open.addAll(List.of(factory.getDependentBeans(name)));
                if (ScopedProxyUtils.isScopedTarget(name)) {
                    open.add(ScopedProxyUtils.getOriginalBeanName(name));
                }
            }
        }
        reached.removeIf(name -> !isRefreshScoped(factory, name));
        return reached;
    }

    /** Sends no {@code EnvironmentChangeEvent}: Spring Cloud would then destroy and bind all properties beans. */
    void renew(Set<String> beans, Predicate<Class<?>> isOwn) {
        Scope scope = factory.getRegisteredScope(REFRESH_SCOPE);
        if (scope == null) {
            return;
        }
        for (String name : beans) {
            // Only "refresh" sends the event on which Eureka registers again. That is not needed for an own bean.
            Class<?> type = factory.getType(name);
            String action = type != null && isOwn.test(type) ? "destroy" : "refresh";
            Method method = ReflectionUtils.findMethod(scope.getClass(), action, String.class);
            ReflectionUtils.makeAccessible(method);
            ReflectionUtils.invokeMethod(method, scope, name);
        }
        // As at the start. Otherwise only a request would find out that a bean cannot be created.
        beans.stream().filter(name -> !factory.getBeanDefinition(name).isLazyInit()).forEach(factory::getBean);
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
