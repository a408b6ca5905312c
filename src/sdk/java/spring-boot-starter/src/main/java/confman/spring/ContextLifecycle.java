package confman.spring;

import java.util.List;
import java.util.Optional;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.ExitCodeEvent;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.Ordered;

/** Ties the imports to the life of one context. Events of its children, like the management context, do not count. */
final class ContextLifecycle implements ApplicationListener<ApplicationEvent>, Ordered {
    private final ConfigurableApplicationContext context;
    private final Imports imports;
    private final Reads reads;
    private final Secrets secrets = new Secrets();
    private final PropertiesBeans beans;
    private final Updates updates;

    private ContextLifecycle(
            ConfigurableApplicationContext context, Imports imports, Reads reads, List<String> packages) {
        this.context = context;
        this.imports = imports;
        this.reads = reads;
        this.beans = new PropertiesBeans(context);
        this.updates = new Updates(context, imports, beans, secrets, reads, packages);
    }

    /** The packages are those of the application itself. */
    static void attach(ConfigurableApplicationContext context, Imports imports, Reads reads, List<String> packages) {
        ContextLifecycle lifecycle = new ContextLifecycle(context, imports, reads, packages);
        context.addApplicationListener(lifecycle);
        context.addBeanFactoryPostProcessor(lifecycle::register);
    }

    /** Also works after a failed refresh, which destroys all beans. */
    static Optional<ContextLifecycle> of(ApplicationContext context) {
        if (!(context instanceof AbstractApplicationContext withListeners)) {
            return Optional.empty();
        }
        return withListeners.getApplicationListeners().stream()
                .filter(ContextLifecycle.class::isInstance)
                .map(ContextLifecycle.class::cast)
                .findFirst();
    }

    @Override
    public int getOrder() {
        return Ordered.LOWEST_PRECEDENCE;
    }

    @Override
    public boolean supportsAsyncExecution() {
        return false;
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public void onApplicationEvent(ApplicationEvent event) {
        if (event instanceof ApplicationStartedEvent started && started.getApplicationContext() == context) {
            // Before the runners, because a worker never returns from its runner.
            updates.start();
        } else if (event instanceof ContextClosedEvent && event.getSource() == context) {
            updates.stop();
            imports.close();
        } else if (event instanceof ExitCodeEvent exit && event.getSource() == context && exit.getExitCode() != 0) {
            fail();
        }
    }

    void fail() {
        updates.stop();
        imports.closeFailed();
    }

    Secrets secrets() {
        return secrets;
    }

    private void register(ConfigurableListableBeanFactory factory) {
        secrets.add(new Revision(context.getEnvironment().getPropertySources(), imports.held()));
        // Added here, it runs after the injection of dependencies, and before Boot's binder.
        factory.addBeanPostProcessor(beans);
        reads.watch(factory);
        factory.registerSingleton(Updates.class.getName(), updates);
        factory.registerSingleton(Secrets.class.getName(), secrets);
        factory.registerSingleton(Imports.class.getName(), imports);
    }
}
