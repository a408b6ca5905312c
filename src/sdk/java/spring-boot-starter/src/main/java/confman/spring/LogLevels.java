package confman.spring;

import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerGroup;
import org.springframework.boot.logging.LoggerGroups;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ApplicationContext;

/** A change of {@code logging.level}, which no properties bean has. */
record LogLevels(Map<String, LogLevel> before, Map<String, LogLevel> after) {
    static final String PREFIX = "logging.level";

    static Map<String, LogLevel> bind(Binder binder) {
        return binder.bind(PREFIX, Bindable.mapOf(String.class, LogLevel.class)).orElse(Map.of());
    }

    void apply(ApplicationContext context) {
        LoggingSystem system = context.getBean(LoggingSystem.class);
        LoggerGroups groups = context.getBean(LoggerGroups.class);
        Set<String> names = new LinkedHashSet<>(before.keySet());
        names.addAll(after.keySet());
        names.removeIf(name -> before.get(name) == after.get(name));
        for (String name : names) {
            LoggerGroup group = groups.get(name);
            if (group != null && group.hasMembers()) {
                group.configureLogLevel(after.get(name), system::setLogLevel);
            } else if (name.equalsIgnoreCase(LoggingSystem.ROOT_LOGGER_NAME)) {
                system.setLogLevel(null, after.getOrDefault(name, LogLevel.INFO));
            } else {
                system.setLogLevel(name, after.get(name));
            }
        }
    }
}
