package confman.spring;

import java.util.List;
import java.util.Map;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.core.env.MapPropertySource;

/**
 * Turns {@code confman:NAMESPACE} into an empty property source that marks the precedence of the import.
 *
 * <p>It reads nothing. The files of profiles, which can have {@code confman.*}, are not loaded yet. And Spring Cloud
 * calls it again for each refresh, which must neither open a view nor bypass validation.
 */
final class ConfmanConfigData
        implements ConfigDataLocationResolver<ConfmanConfigData.Location>,
                ConfigDataLoader<ConfmanConfigData.Location> {
    static final String PREFIX = "confman:";

    @Override
    public boolean isResolvable(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
        return location.hasPrefix(PREFIX);
    }

    @Override
    public List<Location> resolve(ConfigDataLocationResolverContext context, ConfigDataLocation location) {
        return List.of(new Location(location.getNonPrefixedValue(PREFIX).strip(), location.isOptional()));
    }

    @Override
    public ConfigData load(ConfigDataLoaderContext context, Location location) {
        // Without the option, the application-prod.properties in the jar would hide the entries.
        return new ConfigData(List.of(new Marker(location)), ConfigData.Option.PROFILE_SPECIFIC);
    }

    static final class Location extends ConfigDataResource {
        final String namespace;
        final boolean isOptional;

        Location(String namespace, boolean isOptional) {
            this.namespace = namespace;
            this.isOptional = isOptional;
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof Location location && namespace.equals(location.namespace);
        }

        @Override
        public int hashCode() {
            return namespace.hashCode();
        }

        @Override
        public String toString() {
            return PREFIX + namespace;
        }
    }

    static final class Marker extends MapPropertySource {
        final Location location;

        Marker(Location location) {
            super("import of " + location, Map.of());
            this.location = location;
        }
    }
}
