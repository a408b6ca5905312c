package confman.spring;

import java.util.ArrayList;
import java.util.List;
import org.springframework.boot.context.event.ApplicationContextInitializedEvent;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.boot.logging.DeferredLog;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.util.ClassUtils;

/** Opens the imports of a {@code SpringApplication}, and hands them to its context. */
final class StartListener implements ApplicationListener<SpringApplicationEvent>, Ordered {
    /** Logging starts after the imports, because they can configure it. */
    private final DeferredLog log = new DeferredLog();

    /** Null unless imports are open, and have no context yet. */
    private Imports pending;

    private Reads reads;

    /** Runs just after Boot has loaded the config data. */
    @Override
    public int getOrder() {
        return Ordered.HIGHEST_PRECEDENCE + 11;
    }

    @Override
    public void onApplicationEvent(SpringApplicationEvent event) {
        if (event instanceof ApplicationEnvironmentPreparedEvent prepared) {
            open(prepared.getEnvironment());
        } else if (pending != null && event instanceof ApplicationContextInitializedEvent initialized) {
            ContextLifecycle.attach(initialized.getApplicationContext(), takePending(), reads, ownPackages(event));
        } else if (pending != null && event instanceof ApplicationFailedEvent) {
            takePending().closeFailed();
        }
    }

    private void open(ConfigurableEnvironment environment) {
        List<ConfmanConfigData.Marker> weakestFirst = new ArrayList<>();
        for (PropertySource<?> source : environment.getPropertySources()) {
            if (source instanceof ConfmanConfigData.Marker marker) {
                weakestFirst.add(0, marker);
            }
        }
        // Spring Cloud's bootstrap context passes its settings on to the application, which imports them itself.
        boolean isBootstrap = environment.getPropertySources().contains("bootstrap");
        Settings settings = new Settings(environment);
        if (weakestFirst.isEmpty() || isBootstrap || !settings.isEnabled()) {
            return;
        }
        pending = new Imports(settings, log);
        for (ConfmanConfigData.Marker marker : weakestFirst) {
            pending.open(marker.location);
        }
        Imported imported = pending.held();
        reads = new Reads(imported);
        environment.getPropertySources().addBefore(weakestFirst.get(weakestFirst.size() - 1).getName(), reads.source());
        for (ConfmanConfigData.Marker marker : weakestFirst) {
            imported.fill(marker, environment.getPropertySources());
        }
    }

    private static List<String> ownPackages(SpringApplicationEvent event) {
        return event.getSpringApplication().getAllSources().stream()
                .map(source -> source instanceof Class<?> type ? type.getName() : source.toString())
                .map(ClassUtils::getPackageName)
                .toList();
    }

    private Imports takePending() {
        log.switchTo(Imports.class);
        Imports imports = pending;
        pending = null;
        return imports;
    }
}
