package confman.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;

/** Finds the properties whose values the application has consumed, and which have others since. */
final class Restarts {
    private final Reads reads;
    private final PropertiesBeans beans;
    private final PropertiesBinder binder;
    private final Liveness liveness;
    private final Settings settings;

    Restarts(Reads reads, PropertiesBeans beans, PropertiesBinder binder, Liveness liveness, Settings settings) {
        this.reads = reads;
        this.beans = beans;
        this.binder = binder;
        this.liveness = liveness;
        this.settings = settings;
    }

    /**
     * Returns the imported properties that need a restart.
     *
     * @param since the change from earlier properties to the current ones
     * @param isOfPool whether a connection pool follows a name by itself
     */
    List<Property> find(Function<Imported, Change> since, Predicate<String> isOfPool) {
        List<Property> found = new ArrayList<>();
        List<Property> declared = new ArrayList<>();
        Map<String, String> prefixes = beans.prefixes();
        for (Reads.Period period : reads.periods()) {
            Change change = since.apply(period.imported());
            found.addAll(lookedUp(change, period.names()));
            prefixes.forEach((bean, prefix) -> {
                if (period.singletons().contains(bean) && change.touches(prefix)) {
                    staleIn(bean, change)
                            .filter(isOfPool.negate())
                            .forEach(name -> found.addAll(change.causesOf(name)));
                }
            });
        }
        for (Property property : since.apply(reads.periods().get(0).imported()).properties()) {
            // Spring Cloud decrypts such a value only at the start.
            if (settings.isRestartKey(property) || String.valueOf(property.value()).startsWith("{cipher}")) {
                declared.add(property);
            }
        }
        found.removeIf(settings::isLiveKey);
        found.addAll(declared);
        return found;
    }

    private static List<Property> lookedUp(Change change, Set<String> names) {
        return change.properties().stream()
                .filter(property -> !Names.isWithin(property.name(), LogLevels.PREFIX))
                .filter(property -> Names.isAtOrBelow(property.name(), names) && change.isVisible(property))
                .toList();
    }

    private Stream<String> staleIn(String bean, Change change) {
        if (beans.target(bean).isEmpty()) {
            return Stream.empty();
        }
        Set<ConfigurationPropertyName> changed = PropertiesBinder.difference(
                binder.inputs(beans.target(bean).orElseThrow(), change.before),
                binder.inputs(beans.target(bean).orElseThrow(), change.after));
        return liveness.stale(bean, changed).stream().map(ConfigurationPropertyName::toString);
    }
}
