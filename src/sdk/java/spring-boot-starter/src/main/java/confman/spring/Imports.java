package confman.spring;

import confman.Confman;
import confman.ConfmanException;
import confman.Managed;
import confman.Status;
import confman.Values;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.apache.commons.logging.Log;

/** The views of an application: one for each imported namespace, and for each of its profiles that exists. */
final class Imports {
    /** Not every name of a profile makes a valid namespace. */
    private static final Pattern NAMESPACE = Pattern.compile("([^/]+/){1,7}[A-Za-z0-9][A-Za-z0-9._-]{0,63}");

    private final Settings settings;
    private final Log log;
    private final Map<String, Managed<List<Property>>> views = new LinkedHashMap<>();

    /** The namespaces of each import, the strongest first. */
    private final Map<String, List<String>> namespaces = new LinkedHashMap<>();

    private final UpdateLock lock = new UpdateLock();

    /** Until the context has started, the start itself is the check. */
    private volatile Consumer<Imported> check = imported -> {};

    Imports(Settings settings, Log log) {
        this.settings = settings;
        this.log = log;
    }

    void open(ConfmanConfigData.Location location) {
        String base = location.namespace;
        List<String> candidates = new ArrayList<>(List.of(base));
        for (String profile : settings.profiles()) {
            String namespace = base + "/" + profile;
            if (NAMESPACE.matcher(namespace).matches()) {
                candidates.add(0, namespace);
            }
        }
        namespaces.put(base, List.of());
        try {
            openExisting(base, candidates);
            namespaces.put(base, candidates.stream().filter(views::containsKey).toList());
            log.info("Imported " + String.join(", ", namespaces.get(base)));
        } catch (ConfmanException error) {
            boolean isMissing = isNotFound(error) || error.kind() == ConfmanException.Kind.UNAVAILABLE;
            if (!location.isOptional || !isMissing || candidates.stream().anyMatch(views::containsKey)) {
                throw new ImportFailure(location, error);
            }
            log.warn("Starting without optional:" + location + ": " + error.getMessage());
        }
    }

    /** Ends the start. From now on, the views take only entries that pass the check, report them, and cache them. */
    void follow(Consumer<Imported> check, Consumer<Imported> apply) {
        this.check = check;
        lock.beforeRelease(() -> apply.accept(held()));
        for (Managed<?> view : views.values()) {
            view.onChange(value -> retryOthers(view));
        }
        views.values().forEach(Managed::confirm);
    }

    /** What the views have accepted. */
    Imported held() {
        return merged(namespace -> views.get(namespace).get());
    }

    Settings settings() {
        return settings;
    }

    /** Tells each view which of its entries need a restart. */
    void setNeedsRestart(List<Property> waiting) {
        views.forEach((namespace, view) -> view.setNeedsRestart(waiting.stream()
                .map(Property::source)
                .filter(source -> source.namespace().equals(namespace))
                .map(Property.Source::key)
                .toList()));
    }

    /** Aborts the rollouts that may have brought these properties, or all rollouts if none is named. */
    void rejectRollouts(String reason, List<Property> causes) {
        lock.run(() -> views.forEach((namespace, view) -> {
            Optional<Property.Source> cause =
                    causes.stream().map(Property::source).filter(it -> it.namespace().equals(namespace)).findFirst();
            if (view.status().rollout().isPresent() && (causes.isEmpty() || cause.isPresent())) {
                view.reject(reason, view.get(), cause.map(Property.Source::key).orElse(null));
            }
        }));
    }

    ConfmanInstance instance() {
        return new ConfmanInstance(views, lock);
    }

    void close() {
        views.values().forEach(Managed::close);
    }

    void closeFailed() {
        views.values().forEach(Managed::closeFailed);
    }

    /** Entries that another view has rejected may fit now. */
    @SuppressWarnings("ReferenceEquality")
    private void retryOthers(Managed<?> changed) {
        lock.run(() -> views.values().stream().filter(view -> view != changed).forEach(Managed::retry));
    }

    /** Opens those of the namespaces that exist. It fails if none does. */
    private void openExisting(String base, List<String> candidates) {
        List<String> cachedFirst = new ArrayList<>(candidates);
        cachedFirst.sort(Comparator.comparing(namespace -> !isCached(namespace)));
        ConfmanException missingBase = null;
        boolean isOutage = false;
        for (String namespace : cachedFirst) {
            try {
                // During an outage, the cache files tell which namespaces exist.
                if (isCached(namespace)) {
                    Status.Source source = view(namespace).status().source();
                    isOutage |= source == Status.Source.CACHE || source == Status.Source.STALE_NODE;
                } else if (!isOutage) {
                    requireExists(namespace);
                    view(namespace);
                }
            } catch (ConfmanException error) {
                if (!isNotFound(error)) {
                    throw error;
                }
                if (namespace.equals(base)) {
                    missingBase = error;
                } else {
                    cacheOf(namespace).ifPresent(file -> file.toFile().delete());
                }
            }
        }
        if (candidates.stream().noneMatch(views::containsKey)) {
            throw missingBase;
        }
    }

    /** A plain read of no entries. A poll would report a rejection of a missing namespace, which raises alerts. */
    private void requireExists(String namespace) {
        settings.builder(namespace).prefix("confman.no-such-key").onError(warning -> {}).load();
    }

    private Managed<List<Property>> view(String namespace) {
        return views.computeIfAbsent(namespace, _ -> {
            Confman.Builder builder = settings.builder(namespace);
            builder.onError(warning -> log.warn(namespace + ": " + inOwnWords(warning)));
            cacheOf(namespace).ifPresent(file -> builder.cache(file).cacheSecrets(settings.cachesSecrets()));
            return builder.managed(values -> parse(namespace, values), lock);
        });
    }

    private List<Property> parse(String namespace, Values values) {
        List<Property> properties = new ArrayList<>();
        boolean isFirst = !views.containsKey(namespace);
        for (Property property : Flattener.flatten(namespace, values.entries())) {
            if (!Names.selectsSources(property.name())) {
                properties.add(property);
            } else if (isFirst) {
                log.warn(namespace + ": " + property.name() + " is ignored. Set it in the application itself");
            }
        }
        check.accept(merged(other -> other.equals(namespace) ? properties : views.get(other).get()));
        return properties;
    }

    private Imported merged(Function<String, List<Property>> propertiesOf) {
        Map<String, List<Property>> merged = new LinkedHashMap<>();
        namespaces.forEach((base, opened) -> {
            List<List<Property>> strongestFirst = opened.stream().map(propertiesOf).toList();
            merged.put(base, Layers.merge(strongestFirst));
        });
        return new Imported(merged);
    }

    /** A cache file holds one namespace, so all but the first get a suffix. */
    private Optional<Path> cacheOf(String namespace) {
        boolean isFirst = namespace.equals(namespaces.keySet().iterator().next());
        String suffix = isFirst ? "" : "." + URLEncoder.encode(namespace, StandardCharsets.UTF_8);
        return settings.cache().map(file -> Path.of(file + suffix));
    }

    private boolean isCached(String namespace) {
        return cacheOf(namespace).filter(Files::exists).isPresent();
    }

    private static String inOwnWords(ConfmanException warning) {
        return warning.getMessage().replace("cacheSecrets", "confman.cache-secrets");
    }

    private static boolean isNotFound(ConfmanException error) {
        return error.kind() == ConfmanException.Kind.NOT_FOUND;
    }
}
