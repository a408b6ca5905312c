package confman.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.Lifecycle;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;
import org.springframework.util.ReflectionUtils;

/** Decides whether the application runs the new value of a singleton with {@code @ConfigurationProperties}. */
final class Liveness {
    /** Spring documents that these can be set while the executor runs. */
    private static final Set<String> OF_EXECUTOR = Set.of("corepoolsize", "maxpoolsize", "keepaliveseconds");

    /** A bean may keep the properties in a helper or a lambda. */
    private static final int DEPTH_MAX = 2;

    private final ConfigurableListableBeanFactory factory;
    private final PropertiesBeans beans;
    private final List<String> ownPackages;
    private final Set<String> withSnapshots = ConcurrentHashMap.newKeySet();

    Liveness(ConfigurableListableBeanFactory factory, PropertiesBeans beans, List<String> ownPackages) {
        this.factory = factory;
        this.beans = beans;
        this.ownPackages = ownPackages;
    }

    /** The application reads this bean through {@link LiveProperties}. */
    void noteSnapshots(String bean) {
        withSnapshots.add(bean);
    }

    /** Those of the changed properties that act only after a restart. */
    List<ConfigurationPropertyName> stale(String name, Collection<ConfigurationPropertyName> changed) {
        Object bean = beans.follower(name).orElse(null);
        if (bean instanceof ThreadPoolTaskExecutor) {
            return changed.stream().filter(it -> !OF_EXECUTOR.contains(lastName(it))).toList();
        }
        return isLive(name, bean) ? List.of() : List.copyOf(changed);
    }

    /** Whether the class is in a package of the application, and not in that of a library. */
    boolean isOwn(Class<?> type) {
        String name = ClassUtils.getUserClass(type).getPackageName() + ".";
        return ownPackages.stream().anyMatch(own -> name.startsWith(own + "."));
    }

    /** The follower is null if no setter gets a change. */
    private boolean isLive(String name, Object follower) {
        List<String> users = List.of(factory.getDependentBeans(name));
        if (follower == null) {
            return users.isEmpty() && withSnapshots.contains(name) && isOwn(factory.getType(name));
        }
        // A library reads its properties when it builds its beans, also if it keeps them.
        boolean isData = follower instanceof Map || follower instanceof Collection || isOwn(follower.getClass());
        return isData && !hasInitCallback(name, follower) && users.stream().allMatch(user -> keeps(user, follower));
    }

    private boolean hasInitCallback(String name, Object bean) {
        if (bean instanceof InitializingBean
                || bean instanceof SmartInitializingSingleton
                || bean instanceof Lifecycle) {
            return true;
        }
        return factory.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition
                && !(definition.getExternallyManagedInitMethods().isEmpty()
                        && ObjectUtils.isEmpty(definition.getInitMethodNames()));
    }

    /** A bean that got the properties, and has no reference to them, has copied their values. */
    private boolean keeps(String user, Object properties) {
        if (!factory.containsSingleton(user)) {
            return true;
        }
        Object holder = PropertiesBeans.withoutProxies(factory.getSingleton(user));
        if (!holds(holder, properties, DEPTH_MAX)) {
            return false;
        }
        if (ClassUtils.getUserClass(holder).getDeclaredAnnotation(Configuration.class) == null) {
            return true;
        }
        // A configuration class has them for its @Bean methods.
        return Stream.of(factory.getDependentBeans(user))
                .anyMatch(made -> keeps(made, properties) || keeps(made, holder));
    }

    @SuppressWarnings("ReferenceEquality")
    private boolean holds(Object holder, Object wanted, int depth) {
        List<Field> fields = new ArrayList<>();
        ReflectionUtils.doWithFields(holder.getClass(), fields::add, field -> !Modifier.isStatic(field.getModifiers()));
        for (Field field : fields) {
            Object value = field.trySetAccessible() ? ReflectionUtils.getField(field, holder) : null;
            if (value == null) {
                continue;
            }
            if (PropertiesBeans.withoutProxies(value) == wanted) {
                return true;
            }
            boolean leadsThere = depth > 1 && holds(value, wanted, depth - 1);
            if (leadsThere && Copier.singletons(factory).noneMatch(it -> it == value)) {
                return true;
            }
        }
        return false;
    }

    private static String lastName(ConfigurationPropertyName name) {
        return name.getLastElement(ConfigurationPropertyName.Form.UNIFORM);
    }
}
