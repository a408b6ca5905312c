package confman.spring;

import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Libraries wrap property sources, for example to decrypt values. The sources of a change need the same wrapper. */
final class Wrappers {
    private static final String JASYPT = "com.ulisesbocchio.jasyptspringboot.";

    private final ConfigurableApplicationContext context;

    Wrappers(ConfigurableApplicationContext context) {
        this.context = context;
    }

    /** Wraps a new source of an import as the start did. Returns the running source if its wrapper is unknown. */
    PropertySource<?> wrap(PropertySource<?> fresh) {
        PropertySource<?> running = running(fresh);
        if (isPlain(running)) {
            return fresh;
        }
        if (!isOfJasypt(running)) {
            return running;
        }
        Class<?> type = jasypt("EncryptablePropertySourceConverter");
        var method = ClassUtils.getMethod(type, "makeEncryptable", PropertySource.class);
        return (PropertySource<?>) ReflectionUtils.invokeMethod(method, context.getBean(type), fresh);
    }

    /** Whether a library has wrapped an import in a way that the starter cannot repeat. */
    boolean areUnknown(Imported imported) {
        return imported.emptied().sources().map(this::running).anyMatch(it -> !isPlain(it) && !isOfJasypt(it));
    }

    private PropertySource<?> running(PropertySource<?> fresh) {
        PropertySource<?> running = context.getEnvironment().getPropertySources().get(fresh.getName());
        return running == null ? fresh : running;
    }

    private static boolean isPlain(PropertySource<?> source) {
        Class<?> type = source.getClass();
        return type == OriginTrackedMapPropertySource.class || type == SystemEnvironmentPropertySource.class;
    }

    private boolean isOfJasypt(PropertySource<?> source) {
        return ClassUtils.isPresent(JASYPT + "EncryptablePropertySource", context.getClassLoader())
                && jasypt("EncryptablePropertySource").isInstance(source)
                && context.getBeanNamesForType(jasypt("EncryptablePropertySourceConverter"), false, false).length == 1;
    }

    private Class<?> jasypt(String name) {
        return ClassUtils.resolveClassName(JASYPT + name, context.getClassLoader());
    }
}
