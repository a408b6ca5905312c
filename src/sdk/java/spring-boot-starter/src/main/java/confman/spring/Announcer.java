package confman.spring;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.StringUtils;

/**
 * Renews beans of the refresh scope after a change, and publishes its event. Both can wait for the application,
 * so they have a thread of their own. The changes that arrive meanwhile make one event.
 */
final class Announcer {
    private static final Log log = LogFactory.getLog(Announcer.class);

    private final ConfigurableApplicationContext context;
    private final ConfmanInstance instance;
    private final Secrets secrets;
    private final Liveness liveness;
    private final ExecutorService executor = Executors.newSingleThreadExecutor(Announcer::newThread);
    private final Set<String> pending = new TreeSet<>();
    private final Set<String> pendingBeans = new LinkedHashSet<>();

    Announcer(ConfigurableApplicationContext context, ConfmanInstance instance, Secrets secrets, Liveness liveness) {
        this.context = context;
        this.instance = instance;
        this.secrets = secrets;
        this.liveness = liveness;
    }

    synchronized void announce(Set<String> keys, Set<String> refreshBeans) {
        if (pending.isEmpty() && !keys.isEmpty() && !executor.isShutdown()) {
            executor.execute(this::announcePending);
        }
        pending.addAll(keys);
        pendingBeans.addAll(refreshBeans);
    }

    /** Does not wait, because a listener may be the caller. */
    synchronized void stop() {
        executor.shutdown();
    }

    private void announcePending() {
        Set<String> keys;
        Set<String> beans;
        synchronized (this) {
            keys = new TreeSet<>(pending);
            beans = new LinkedHashSet<>(pendingBeans);
            pending.clear();
            pendingBeans.clear();
        }
        if (executor.isShutdown()) {
            return;
        }
        try {
            renew(beans);
            log.info("Got a change of " + StringUtils.truncate(String.join(", ", keys), 500));
            context.publishEvent(new ConfmanChangeEvent(context, keys));
        } catch (RuntimeException | Error failure) {
            log.warn("A listener failed: " + secrets.maskedTrace(failure));
        }
    }

    private void renew(Set<String> beans) {
        try {
            new SpringCloud(context).renew(beans, liveness::isOwn);
        } catch (BeanCreationException quotesValues) {
            String cause = quotesValues.getMostSpecificCause().getClass().getSimpleName();
            String reason = "the bean " + quotesValues.getBeanName() + " cannot be created (" + cause + ")";
            log.warn("Cannot run the new values: " + reason);
            instance.reject(reason);
        }
    }

    private static Thread newThread(Runnable task) {
        Thread thread = new Thread(task, "confman-events");
        thread.setDaemon(true);
        return thread;
    }
}
