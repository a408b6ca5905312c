package confman.spring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * The properties of all imports at one moment.
 *
 * @param byImport the merged properties by imported namespace, the weakest import first
 */
record Imported(Map<String, List<Property>> byImport) {
    /** Puts the sources of an import in the place of its marker. */
    void fill(ConfmanConfigData.Marker marker, MutablePropertySources target) {
        sources(marker.location.namespace).forEach(source -> target.addBefore(marker.getName(), source));
        target.remove(marker.getName());
    }

    /** Replaces the sources of all imports. Boot caches the names of a source, so each revision gets new ones. */
    void replaceIn(MutablePropertySources target, UnaryOperator<PropertySource<?>> wrap) {
        sources().forEach(source -> target.replace(source.getName(), wrap.apply(source)));
    }

    Stream<PropertySource<?>> sources() {
        return byImport.keySet().stream().flatMap(namespace -> sources(namespace).stream());
    }

    /** The same imports without properties. */
    Imported emptied() {
        Map<String, List<Property>> empty = new LinkedHashMap<>(byImport);
        empty.replaceAll((namespace, properties) -> List.of());
        return new Imported(empty);
    }

    Stream<Property> all() {
        return byImport.values().stream().flatMap(List::stream);
    }

    /** The properties that are new, changed or gone. */
    List<Property> changesSince(Imported before) {
        Map<String, Property> old = before.byName();
        List<Property> changes = new ArrayList<>();
        for (Property property : byName().values()) {
            Property was = old.remove(property.name());
            if (was == null || !was.springValue().equals(property.springValue())) {
                changes.add(property);
            }
        }
        changes.addAll(old.values());
        return changes;
    }

    private Map<String, Property> byName() {
        Map<String, Property> byName = new TreeMap<>();
        all().forEach(property -> byName.put(property.name(), property));
        return byName;
    }

    private List<PropertySource<?>> sources(String namespace) {
        Map<String, Object> dotted = new LinkedHashMap<>();
        Map<String, Object> variables = new LinkedHashMap<>();
        for (Property property : byImport.get(namespace)) {
            if (Names.isVariable(property.name())) {
                variables.put(property.name(), property.springValue());
            } else {
                dotted.put(property.name(), OriginTrackedValue.of(property.springValue(), property.source()));
            }
        }
        String name = ConfmanConfigData.PREFIX + namespace;
        // Boot maps POOL_SIZE to pool.size only in a source of this class, and with this suffix.
        return List.of(
                new OriginTrackedMapPropertySource(name, dotted, true),
                new SystemEnvironmentPropertySource(name + "-systemEnvironment", variables));
    }
}
