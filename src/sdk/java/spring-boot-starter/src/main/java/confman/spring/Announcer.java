package confman.spring;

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
 * Renews the refresh scope after a change, and publishes its event. Both can wait for the application, so they have a
 * thread of their own. The changes that arrive meanwhile make one event.
 */
final class Announcer {
    private static final Log log = LogFactory.getLog(Announcer.class);

    private final ConfigurableApplicationContext context;
    private final ConfmanInstance instance;
    private final Secrets secrets;
    private final ExecutorService executor = Executors.newSingleThreadExecutor(Announcer::newThread);
    private final Set<String> pending = new TreeSet<>();

    Announcer(ConfigurableApplicationContext context, ConfmanInstance instance, Secrets secrets) {
        this.context = context;
        this.instance = instance;
        this.secrets = secrets;
    }

    synchronized void announce(Set<String> keys) {
        if (pending.isEmpty() && !keys.isEmpty() && !executor.isShutdown()) {
            executor.execute(this::announcePending);
        }
        pending.addAll(keys);
    }

    /** Does not wait, because a listener may be the caller. */
    synchronized void stop() {
        executor.shutdown();
    }

    private synchronized Set<String> takePending() {
        Set<String> keys = new TreeSet<>(pending);
        pending.clear();
        return keys;
    }

    private void announcePending() {
        Set<String> keys = takePending();
        if (executor.isShutdown()) {
            return;
        }
        try {
            renewRefreshScope();
            log.info("Applied a change of " + StringUtils.truncate(String.join(", ", keys), 500));
            context.publishEvent(new ConfmanChangeEvent(context, keys));
        } catch (RuntimeException | Error failure) {
            log.warn("A listener failed: " + secrets.maskedTrace(failure));
        }
    }

    private void renewRefreshScope() {
        try {
            new SpringCloud(context).renewRefreshScope();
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
