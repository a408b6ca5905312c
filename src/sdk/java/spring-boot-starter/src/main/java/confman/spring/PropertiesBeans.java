package confman.spring;

import java.lang.annotation.Annotation;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;
import org.springframework.validation.annotation.Validated;

/**
 * Finds the {@code @ConfigurationProperties} beans, and keeps a copy of each from just before Boot binds it. That copy
 * has the defaults of a fresh start, also those of a {@code @Bean} method, which must not run a second time.
 */
final class PropertiesBeans implements BeanPostProcessor {
    private final ConfigurableApplicationContext context;
    private final ConfigurableListableBeanFactory factory;
    private final Map<String, Bindable<?>> unbound = new ConcurrentHashMap<>();

    PropertiesBeans(ConfigurableApplicationContext context) {
        this.context = context;
        this.factory = context.getBeanFactory();
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        // Spring Cloud initializes bound beans again, so only the first time counts.
        if (!unbound.containsKey(name) && factory.containsBeanDefinition(name) && !isBoundByConstructor(name)) {
            ConfigurationPropertiesBean properties = ConfigurationPropertiesBean.get(context, bean, name);
            if (properties != null) {
                unbound.put(name, copy(properties.asBindTarget()));
            }
        }
        return bean;
    }

    /** The prefixes by the names of the beans, also of those that do not exist yet. */
    Map<String, String> prefixes() {
        Map<String, String> prefixes = new LinkedHashMap<>();
        for (String name : factory.getBeanDefinitionNames()) {
            if (factory.getBeanDefinition(name).isAbstract() || !name.equals(behindScopedProxy(name))) {
                continue;
            }
            ConfigurationProperties annotation = unbound.containsKey(name)
                    ? unbound.get(name).getAnnotation(ConfigurationProperties.class)
                    : factory.findAnnotationOnBean(name, ConfigurationProperties.class, false);
            if (annotation != null) {
                prefixes.put(name, annotation.prefix());
            }
        }
        return prefixes;
    }

    String behindScopedProxy(String name) {
        String target = ScopedProxyUtils.getTargetBeanName(name);
        return factory.containsBeanDefinition(target) ? target : name;
    }

    /** A new target for the binder. It is empty for a bean of a request or a session that has never existed. */
    Optional<Bindable<?>> target(String name) {
        if (isBoundByConstructor(name)) {
            Class<?> type = ClassUtils.getUserClass(factory.getType(name));
            Annotation[] annotations = Stream.of(ConfigurationProperties.class, Validated.class)
                    .map(annotation -> factory.findAnnotationOnBean(name, annotation))
                    .filter(Objects::nonNull)
                    .toArray(Annotation[]::new);
            return Optional.of(Bindable.of(type).withAnnotations(annotations).withBindMethod(BindMethod.VALUE_OBJECT));
        }
        if (!unbound.containsKey(name)) {
            createLazy(name);
        }
        return Optional.ofNullable(unbound.get(name)).map(this::copy);
    }

    /** The object whose setters get a change. A connection pool refuses or mishandles most of them while it runs. */
    Optional<Object> follower(String name) {
        if (!unbound.containsKey(name) || !factory.containsSingleton(name)) {
            return Optional.empty();
        }
        Object bean = withoutProxies(factory.getSingleton(name));
        return bean instanceof DataSource ? Optional.empty() : Optional.of(bean);
    }

    private void createLazy(String name) {
        try {
            factory.getBean(name);
        } catch (BeansException ignored) {
            // If the current values are the cause, the copy exists by now, and the new ones may repair the bean.
        }
    }

    private boolean isBoundByConstructor(String name) {
        return factory.getBeanDefinition(name).getAttribute(BindMethod.class.getName()) == BindMethod.VALUE_OBJECT;
    }

    private Bindable<?> copy(Bindable<?> target) {
        Object copy = new Copier(factory).copy(withoutProxies(target.getValue().get()));
        return Bindable.of(target.getType())
                .withAnnotations(target.getAnnotations())
                .withExistingValue(copy);
    }

    static Object withoutProxies(Object bean) {
        Object target = AopProxyUtils.getSingletonTarget(bean);
        return target == null ? bean : withoutProxies(target);
    }
}
