package confman.spring;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.PropertySources;
import org.springframework.util.PropertyPlaceholderHelper;

/** The application's property sources, as they would be with certain imported properties. No bean sees them. */
final class Revision {
    private static final PropertyPlaceholderHelper LENIENT = new PropertyPlaceholderHelper("${", "}", ":", '\\', true);
    private static final PropertyPlaceholderHelper STRICT = new PropertyPlaceholderHelper("${", "}", ":", '\\', false);

    private final Imported imported;
    private final MutablePropertySources sources;
    private final Set<Resolved> properties = new LinkedHashSet<>();

    /**
     * A property with its placeholders replaced. Random ones stay, because they would look like a change.
     *
     * @param text null if the placeholders are circular, or a library cannot decrypt it
     * @param inputs its own name, and those of the properties that it uses
     */
    record Resolved(String source, String name, String text, Set<String> inputs) {}

    Revision(Iterable<PropertySource<?>> base, Imported imported) {
        this(base, imported, UnaryOperator.identity());
    }

    Revision(Iterable<PropertySource<?>> base, Imported imported, UnaryOperator<PropertySource<?>> wrap) {
        ConfigurableEnvironment environment = new AbstractEnvironment() {};
        this.imported = imported;
        this.sources = environment.getPropertySources();
        base.forEach(sources::addLast);
        sources.remove(Reads.SOURCE);
        imported.replaceIn(sources, wrap);
        ConfigurationPropertySources.attach(environment);
        for (PropertySource<?> source : sources) {
            if (source instanceof EnumerablePropertySource<?> enumerable) {
                for (String name : enumerable.getPropertyNames()) {
                    properties.add(resolve(source.getName(), name, () -> source.getProperty(name)));
                }
            }
        }
    }

    Imported imported() {
        return imported;
    }

    PropertySources sources() {
        return sources;
    }

    Set<Resolved> properties() {
        return properties;
    }

    /** The properties of any source that the other revision lacks, or has with another value. */
    List<Resolved> without(Revision other) {
        return properties.stream().filter(property -> !other.properties.contains(property)).toList();
    }

    Resolved resolve(Object value) {
        return resolve("", "", () -> value);
    }

    /** What the environment would return for a name. It is empty also if that fails. */
    Optional<String> text(String name) {
        return Optional.ofNullable(resolve("", name, () -> lookUp(name)).text());
    }

    /** Replaces placeholders as {@code @Value} does: an unknown one is an error. */
    String resolveRequired(String text) {
        return STRICT.replacePlaceholders(text, this::lookUp);
    }

    private Resolved resolve(String source, String name, Supplier<Object> read) {
        Set<String> inputs = new HashSet<>(Set.of(name));
        try {
            Object value = read.get();
            if (value == null) {
                return new Resolved(source, name, source.isEmpty() ? null : "", inputs);
            }
            String text = LENIENT.replacePlaceholders(value.toString(), placeholder -> {
                inputs.add(placeholder);
                return placeholder.startsWith("random.") ? null : lookUp(placeholder);
            });
            return new Resolved(source, name, text, inputs);
        } catch (RuntimeException quotesTheValue) {
            return new Resolved(source, name, null, inputs);
        }
    }

    private String lookUp(String name) {
        for (PropertySource<?> source : sources) {
            Object value = source.getProperty(name);
            if (value != null) {
                return value.toString();
            }
        }
        return null;
    }
}
