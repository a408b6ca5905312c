package confman.spring;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerConfiguration;
import org.springframework.boot.logging.LoggerGroup;
import org.springframework.boot.logging.LoggerGroups;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ApplicationContext;

/** Follows {@code logging.level}, which no properties bean has. */
final class LogLevels {
    static final String PREFIX = "logging.level";

    private final ApplicationContext context;

    /** The levels that added properties have replaced, like those of a logback.xml. */
    private final Map<String, LogLevel> replaced = new HashMap<>();

    LogLevels(ApplicationContext context) {
        this.context = context;
    }

    static Map<String, LogLevel> bind(Binder binder) {
        return binder.bind(PREFIX, Bindable.mapOf(String.class, LogLevel.class)).orElse(Map.of());
    }

    void apply(Map<String, LogLevel> before, Map<String, LogLevel> after) {
        LoggerGroups groups = context.getBean(LoggerGroups.class);
        Set<String> names = new LinkedHashSet<>(before.keySet());
        names.addAll(after.keySet());
        names.removeIf(name -> before.get(name) == after.get(name));
        for (String name : names) {
            LoggerGroup group = groups.get(name);
            if (group != null && group.hasMembers()) {
                group.configureLogLevel(after.get(name), (member, level) -> set(member, before.get(name), level));
            } else {
                set(name, before.get(name), after.get(name));
            }
        }
    }

    /** A level is null if no property sets it. */
    private void set(String name, LogLevel before, LogLevel after) {
        LoggingSystem system = context.getBean(LoggingSystem.class);
        boolean isRoot = name.equalsIgnoreCase(LoggingSystem.ROOT_LOGGER_NAME);
        String logger = isRoot ? LoggingSystem.ROOT_LOGGER_NAME : name;
        LoggerConfiguration running = system.getLoggerConfiguration(logger);
        if (before == null && running != null) {
            replaced.put(logger, running.getConfiguredLevel());
        }
        LogLevel level = after != null ? after : replaced.remove(logger);
        system.setLogLevel(logger, level == null && isRoot ? LogLevel.INFO : level);
    }
}
