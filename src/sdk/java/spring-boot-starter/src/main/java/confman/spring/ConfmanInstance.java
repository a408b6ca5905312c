package confman.spring;

import confman.Live;
import confman.Status;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** This application, as the cluster sees it. The bean also exists without imports, and then does nothing. */
public final class ConfmanInstance {
    private final Map<String, ? extends Live<?>> views;
    private final UpdateLock lock;

    ConfmanInstance(Map<String, ? extends Live<?>> views, UpdateLock lock) {
        this.views = views;
        this.lock = lock;
    }

    /** Counts a job or a request, without I/O. With Actuator, HTTP requests are counted already. */
    public void record(boolean ok) {
        for (Live<?> view : views.values()) {
            view.record(ok);
        }
    }

    /**
     * Aborts the rollouts that this instance runs, and returns to the published values. Without a rollout, the
     * published values are reported as rejected, and stay. All readers of the namespace see the reason.
     */
    public void reject(String reason) {
        lock.run(() -> {
            boolean isCanary = views.values().stream().anyMatch(ConfmanInstance::hasRollout);
            for (Live<?> view : views.values()) {
                if (!isCanary || hasRollout(view)) {
                    view.reject(reason);
                }
            }
        });
    }

    /** Returns the status of each namespace that the application follows. */
    public Map<String, Status> status() {
        Map<String, Status> status = new TreeMap<>();
        views.forEach((namespace, view) -> status.put(namespace, view.status()));
        return status;
    }

    /** Returns the keys whose values the application has, and runs only after a restart. */
    public List<String> needsRestart() {
        return views.values().stream().flatMap(view -> view.needsRestart().stream()).distinct().sorted().toList();
    }

    List<String> needsRestart(String namespace) {
        return views.get(namespace).needsRestart();
    }

    private static boolean hasRollout(Live<?> view) {
        return view.status().rollout().isPresent();
    }
}
