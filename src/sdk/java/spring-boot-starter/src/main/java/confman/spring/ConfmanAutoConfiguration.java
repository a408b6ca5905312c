package confman.spring;

import io.micrometer.observation.ObservationHandler;
import java.util.Map;
import java.util.function.Supplier;
import org.springframework.beans.factory.InjectionPoint;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.DependencyDescriptor;
import org.springframework.boot.actuate.endpoint.SanitizingFunction;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Fallback;
import org.springframework.context.annotation.Scope;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.util.Assert;

/** The beans of the starter. Imports, validation and updates also work without them, as in a test slice. */
@AutoConfiguration
public final class ConfmanAutoConfiguration {
    ConfmanAutoConfiguration() {}

    @Bean
    ConfmanInstance confmanInstance(ObjectProvider<Imports> imports) {
        Imports opened = imports.getIfAvailable();
        return opened == null ? new ConfmanInstance(Map.of(), new UpdateLock()) : opened.instance();
    }

    /** One for each injection point. A bean of the application with the exact type takes precedence. */
    @Bean
    @Fallback
    @Scope(BeanDefinition.SCOPE_PROTOTYPE)
    @SuppressWarnings("unchecked")
    <T> LiveProperties<T> confmanLiveProperties(
            InjectionPoint point, ConfigurableListableBeanFactory factory, ObjectProvider<Updates> provider) {
        String name = propertiesBean((DependencyDescriptor) point, factory);
        Updates updates = provider.getIfAvailable();
        if (updates == null) {
            return LiveProperties.fixed((T) factory.getBean(name));
        }
        Supplier<Object> snapshots = updates.snapshots(name)
                .orElseThrow(() -> new IllegalStateException("The bean " + name + " has no @ConfigurationProperties"));
        return () -> (T) snapshots.get();
    }

    /** Of several beans, the name of the parameter or field selects one, or else {@code @Primary}. */
    private static String propertiesBean(DependencyDescriptor point, ConfigurableListableBeanFactory factory) {
        Class<?> type = point.getResolvableType().as(LiveProperties.class).resolveGeneric(0);
        Assert.state(type != null, "LiveProperties needs a type argument");
        String wanted = point.getDependencyName();
        if (wanted != null && factory.containsBean(wanted) && factory.isTypeMatch(wanted, type)) {
            return wanted;
        }
        return factory.resolveNamedBean(type).getBeanName();
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(SanitizingFunction.class)
    static class Sanitizing {
        @Bean
        @Order(Ordered.HIGHEST_PRECEDENCE)
        SanitizingFunction confmanSanitizingFunction(
                ObjectProvider<Secrets> provider, ConfigurableEnvironment environment) {
            Secrets secrets = provider.getIfAvailable(() -> {
                Secrets apiKey = new Secrets();
                apiKey.add(new Revision(environment.getPropertySources(), new Imported(Map.of())));
                return apiKey;
            });
            return data -> secrets.isSecret(data.getKey(), data.getValue()) ? data.withSanitizedValue() : data;
        }
    }

    @Configuration(proxyBeanMethods = false)
    @Conditional(HealthDetail.IsSupported.class)
    @ConditionalOnProperty(name = "management.health.confman.enabled", matchIfMissing = true)
    static class Health {
        @Bean
        static HealthDetail confmanHealthIndicator(ObjectProvider<ConfmanInstance> instance) {
            return new HealthDetail(instance);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass({SanitizingFunction.class, ObservationHandler.class})
    @ConditionalOnProperty(name = "confman.record-requests", matchIfMissing = true)
    static class Requests {
        @Bean
        @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
        RequestOutcomes confmanServletOutcomes(ConfmanInstance instance) {
            return new ServletOutcomes(instance);
        }

        @Bean
        @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
        RequestOutcomes confmanReactiveOutcomes(ConfmanInstance instance) {
            return new ReactiveOutcomes(instance);
        }
    }
}
