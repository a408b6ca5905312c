package confman.spring;

import confman.ConfmanException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.PropertySources;
import org.springframework.util.StringUtils;
import org.springframework.util.function.SingletonSupplier;

/** Checks each change against the beans of a context, and applies those that the views have accepted. */
final class Updates implements HikariPool.Listener {
    private static final Log log = LogFactory.getLog(Updates.class);

    private final ConfigurableApplicationContext context;
    private final Imports imports;
    private final Secrets secrets;
    private final PropertiesBeans beans;
    private final PropertiesBinder binder;
    private final LogLevels logLevels;
    private final Announcer announcer;
    private final Supplier<ValueAnnotations> valueAnnotations;
    private final Reads reads;
    private final Liveness liveness;
    private final Restarts restarts;
    private final Wrappers wrappers;
    private final Pools pools;

    /** By the names of the beans. */
    private final Map<String, Map<ConfigurationPropertyName, BeanUpdate.Refusal>> refusals = new HashMap<>();

    /** The properties that need a restart, apart from the logins of pools. */
    private volatile List<Property> waiting = List.of();

    private volatile Applied applied;

    /** What the application runs, with the snapshots by the names of their beans. */
    private record Applied(Imported imported, Map<String, Object> snapshots) {}

    /** The result of a dry run. Its steps change the running application. */
    private record Plan(Change change, Map<String, Object> snapshots, List<Runnable> steps) {}

    Updates(
            ConfigurableApplicationContext context,
            Imports imports,
            PropertiesBeans beans,
            Secrets secrets,
            Reads reads,
            List<String> ownPackages) {
        this.context = context;
        this.imports = imports;
        this.secrets = secrets;
        this.beans = beans;
        this.binder = new PropertiesBinder(context);
        this.logLevels = new LogLevels(context);
        this.reads = reads;
        this.liveness = new Liveness(context.getBeanFactory(), beans, ownPackages);
        this.restarts = new Restarts(reads, beans, binder, liveness, imports.settings());
        this.wrappers = new Wrappers(context);
        this.pools = new Pools(context.getBeanFactory(), beans, this);
        this.announcer = new Announcer(context, imports.instance(), secrets, liveness);
        this.valueAnnotations = SingletonSupplier.of(() -> new ValueAnnotations(context.getBeanFactory()));
        this.applied = new Applied(imports.held(), new ConcurrentHashMap<>());
    }

    /** Checks the lazy beans, which the start has left out, and then follows the imports. */
    void start() {
        reads.endStart();
        Change change = new Change(revision(applied.imported().emptied()), revision(applied.imported()));
        Map<String, String> prefixes = beans.prefixes();
        prefixes.forEach((name, prefix) -> {
            if (!context.getBeanFactory().containsSingleton(name) && change.touches(prefix)) {
                try {
                    beans.target(name).ifPresent(target -> binder.bind(target, change.after));
                } catch (BindException error) {
                    throw change.misfit(error);
                }
            }
        });
        new SpringCloud(context).protectFromRefresh(prefixes.keySet());
        pools.discover(change.after);
        if (imports.instance().status().values().stream().anyMatch(status -> status.rollout().isPresent())) {
            pools.tryUnused();
        }
        imports.follow(this::plan, this::apply);
    }

    void stop() {
        announcer.stop();
        pools.stop();
    }

    @Override
    public void loginWorks() {
        reportRestarts();
    }

    @Override
    public void loginRefused(String reason, List<Property> causes) {
        imports.rejectRollouts(reason, causes);
    }

    /** Empty unless the bean is one with {@code @ConfigurationProperties} of this context. */
    Optional<Supplier<Object>> snapshots(String bean) {
        String name = beans.behindScopedProxy(bean);
        if (!context.containsBeanDefinition(name) || beans.target(name).isEmpty()) {
            return Optional.empty();
        }
        liveness.noteSnapshots(name);
        return Optional.of(() -> snapshot(name));
    }

    private Object snapshot(String name) {
        reads.noteSnapshot(name);
        Applied current = applied;
        Object snapshot = current.snapshots().get(name);
        if (snapshot != null) {
            return snapshot;
        }
        current.snapshots().putIfAbsent(name, bind(name, revision(current.imported())).value());
        return current.snapshots().get(name);
    }

    /** Throws a misfit if the application could not start with these properties. It changes nothing. */
    private Plan plan(Imported imported) {
        Change change = new Change(revision(applied.imported()), revision(imported));
        Plan plan = new Plan(change, new HashMap<>(), new ArrayList<>());
        change.refuseUnreadable();
        try {
            beans.prefixes().forEach((name, prefix) -> {
                if (change.touches(prefix)) {
                    planBean(name, prefix, plan);
                }
            });
            if (change.touches(LogLevels.PREFIX)) {
                var before = LogLevels.bind(binder.binder(change.before));
                var after = LogLevels.bind(binder.binder(change.after));
                plan.steps().add(() -> logLevels.apply(before, after));
            }
        } catch (BindException error) {
            throw change.misfit(error);
        }
        valueAnnotations.get().check(change);
        return plan;
    }

    private void planBean(String name, String prefix, Plan plan) {
        Change change = plan.change();
        Optional<Bindable<?>> target = beans.target(name);
        if (target.isEmpty()) {
            return;
        }
        plan.snapshots().put(name, binder.bind(target.get(), change.after).value());
        beans.follower(name).ifPresent(bean -> {
            var before = binder.inputs(beans.target(name).orElseThrow(), change.before);
            // The bean gets objects of its own, so that later changes cannot reach the snapshot.
            BeanUpdate update = new BeanUpdate(prefix, change, before, bind(name, change.after));
            plan.steps().add(() -> update.applyTo(bean, refusals.computeIfAbsent(name, _ -> new HashMap<>())));
        });
    }

    /** Runs under the lock of the views. */
    private void apply(Imported imported) {
        if (imported.equals(applied.imported())) {
            return;
        }
        Plan plan;
        try {
            plan = plan(imported);
        } catch (ConfmanException misfit) {
            // A view returns to its published entries without a check, and another import may have changed since.
            log.warn("Cannot run the new values: " + misfit.getMessage());
            imports.instance().reject("invalid value of " + misfit.key().orElse("an entry"));
            return;
        }
        Map<String, Object> snapshots = new ConcurrentHashMap<>(applied.snapshots());
        snapshots.putAll(plan.snapshots());

        secrets.add(plan.change().after);
        imported.replaceIn(context.getEnvironment().getPropertySources(), wrappers::wrap);
        reads.begin(imported);
        applied = new Applied(imported, snapshots);
        plan.steps().forEach(Runnable::run);
        pools.apply(plan.change(), plan.snapshots());
        List<String> before = keysOf(waiting);
        waiting = findWaiting(plan.change().after);
        if (!waiting.isEmpty() && !keysOf(waiting).equals(before)) {
            log.warn("These keys need a restart: " + StringUtils.truncate(String.join(", ", keysOf(waiting)), 500));
        }
        reportRestarts();
        announcer.announce(plan.change().keys(), refreshBeans(plan));
    }

    private List<Property> findWaiting(Revision now) {
        if (wrappers.areUnknown(now.imported())) {
            return new Change(revision(reads.periods().get(0).imported()), now).properties();
        }
        List<Property> found = restarts.find(earlier -> new Change(revision(earlier), now), pools::follows);
        refusals.values().forEach(ofBean -> ofBean.values().forEach(refusal -> found.addAll(refusal.causes())));
        return found;
    }

    private synchronized void reportRestarts() {
        imports.setNeedsRestart(Stream.concat(waiting.stream(), pools.untried().stream()).toList());
    }

    private static List<String> keysOf(List<Property> properties) {
        return properties.stream().map(property -> property.source().key()).distinct().sorted().toList();
    }

    /** The beans of the refresh scope that a change reaches. */
    private Set<String> refreshBeans(Plan plan) {
        Set<String> changed = new HashSet<>(plan.snapshots().keySet());
        List<Property> properties = plan.change().properties();
        changed.addAll(reads.refreshBeansThatRead(properties, plan.snapshots().keySet()));
        return new SpringCloud(context).refreshBeansBehind(changed);
    }

    private PropertiesBinder.Bound bind(String name, Revision revision) {
        return binder.bind(beans.target(name).orElseThrow(), revision);
    }

    private Revision revision(Imported imported) {
        return new Revision(localSources(), imported, wrappers::wrap);
    }

    /** Boot also binds the files of a placeholder configurer, which the environment lacks. */
    private PropertySources localSources() {
        MutablePropertySources sources = new MutablePropertySources(context.getEnvironment().getPropertySources());
        var configurers = context.getBeansOfType(PropertySourcesPlaceholderConfigurer.class, false, false);
        if (configurers.size() == 1) {
            Consumer<PropertySource<?>> add = sources::addFirst;
            for (PropertySource<?> source : configurers.values().iterator().next().getAppliedPropertySources()) {
                if (source.getSource() instanceof Environment) {
                    add = sources::addLast;
                } else if (!sources.contains(source.getName())) {
                    add.accept(source);
                }
            }
        }
        return sources;
    }
}
