package confman.spring;

import confman.Confman;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/** The properties {@code confman.*}, from all sources but the imports. */
final class Settings {
    private static final String VARIABLE_PREFIX = "CONFMAN_";

    private final Environment environment;
    private final Binder binder;
    private final List<Pattern> restartKeys;
    private final List<Pattern> liveKeys;

    Settings(Environment environment) {
        this.environment = environment;
        this.binder = Binder.get(environment);
        this.restartKeys = patterns("restart-keys");
        this.liveKeys = patterns("live-keys");
    }

    boolean isEnabled() {
        return flag("enabled", true);
    }

    /** The profiles that apply, the weakest first. */
    List<String> profiles() {
        String[] active = environment.getActiveProfiles();
        return List.of(active.length > 0 ? active : environment.getDefaultProfiles());
    }

    Optional<String> cache() {
        return text("cache").filter(StringUtils::hasText);
    }

    Confman.Builder builder(String namespace) {
        return Confman.namespace(namespace)
                .variables(this::variable)
                .labels(binder.bind("confman.labels", Bindable.mapOf(String.class, String.class)).orElse(Map.of()))
                .resolve(flag("resolve", false))
                .own(flag("own", false))
                .flat(true);
    }

    boolean cachesSecrets() {
        return flag("cache-secrets", false);
    }

    boolean isRestartKey(Property property) {
        return matches(restartKeys, property);
    }

    boolean isLiveKey(Property property) {
        return matches(liveKeys, property);
    }

    private static boolean matches(List<Pattern> patterns, Property property) {
        return patterns.stream().anyMatch(pattern -> pattern.matcher(Names.uniform(property.name())).matches());
    }

    private List<Pattern> patterns(String name) {
        List<String> texts = binder.bind("confman." + name, Bindable.listOf(String.class)).orElse(List.of());
        return texts.stream().map(Names::pattern).toList();
    }

    /** For Spring, {@code CONFMAN_KEY_FILE} is {@code confman.key-file}. So the core alone decides what both mean. */
    private String variable(String variable) {
        if (!variable.startsWith(VARIABLE_PREFIX)) {
            return System.getenv(variable);
        }
        String name = variable.substring(VARIABLE_PREFIX.length()).toLowerCase(Locale.ROOT).replace('_', '-');
        if (name.equals("address")) {
            String[] addresses = binder.bind("confman.address", String[].class).orElse(null);
            return addresses == null ? null : String.join(",", addresses);
        }
        return text(name).orElse(null);
    }

    private Optional<String> text(String name) {
        return Optional.ofNullable(binder.bind("confman." + name, String.class).orElse(null));
    }

    private boolean flag(String name, boolean fallback) {
        return binder.bind("confman." + name, Boolean.class).orElse(fallback);
    }
}
