package confman;

import confman.ConfmanException.Kind;
import confman.Status.Source;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;

/** The live view. One thread keeps it up to date, and another runs the callbacks, so that they delay no report. */
final class ClusterView<T> implements Managed<T>, ExitWatch.View {
    /** The changes during this pause cause only one more update. */
    private static final long UPDATE_PAUSE_MS = 50;
    /** A JVM that still runs this long after the failure of its main thread has survived that. */
    private static final long SURVIVAL_MS = 2000;
    /** Only a new search replaces a connection that hangs, so a long timeout of the start must not apply to it. */
    private static final long RESUME_MAX_MS = 10_000;
    /** A node may hold the first poll for this long. */
    private static final long FIRST_WAIT_MS = 2000;

    private final State<T> state;
    private final Callbacks<T> callbacks;
    private final Connection connection;
    private final Loader loader;
    private final Nodes nodes;
    private final Polls polls;
    private final Warnings warnings;
    private final long timeoutMs;
    private final Threads threads = new Threads();
    private final Counters counters = new Counters();
    private final Semaphore changes = new Semaphore(0);
    /** Held while an update is parsed, applied and cached. */
    private final Lock updateLock;
    /** Held while the last report is sent, so that the shutdown hook waits for a {@code close} in another thread. */
    private final Object endLock = new Object();

    private volatile Update latest;
    private volatile boolean isConnected;
    private volatile ConfmanException outage;

    private ClusterView(Options options, State<T> state, Lock updateLock) {
        this.state = state;
        this.updateLock = updateLock;
        callbacks = new Callbacks<>(state::value);
        polls = new Polls(options, state, counters);
        connection = new Connection(options);
        loader = new Loader(options, connection);
        nodes = new Nodes(connection, threads);
        warnings = options.warnings();
        timeoutMs = options.timeoutMs();
    }

    static <T> ClusterView<T> open(Options options, State<T> state, Lock updateLock) {
        var view = new ClusterView<>(options, state, updateLock);
        try {
            view.start(state.isManaged() || !options.restartKeys.isEmpty());
        } catch (RuntimeException | Error e) {
            view.closeFailed();
            throw e;
        }
        return view;
    }

    @Override
    public T get() {
        return state.value();
    }

    @Override
    public Status status() {
        return state.status(isConnected && !nodes.isClosed(), outage);
    }

    @Override
    public Subscription onChange(Consumer<? super T> callback) {
        Subscription subscription = callbacks.add(value -> {
            // An earlier callback may have left the thread interrupted.
            Thread.interrupted();
            callback.accept(value);
        });
        // The value may have changed during the registration.
        changes.release();
        return subscription;
    }

    @Override
    public void record(boolean ok) {
        counters.record(ok);
    }

    @Override
    public void reject(String reason, T value, String key) {
        boolean isCanary = status().rollout().isPresent();
        if (nodes.isClosed() || !state.reject(reason, value, key)) {
            return;
        }
        // The report aborts the rollout, and the next update then clears the error.
        Optional<ConfmanException> warning = isCanary ? state.takeWarning() : Optional.empty();
        changes.release();
        nodes.wake();
        warning.ifPresent(warnings::warn);
    }

    @Override
    public void confirm() {
        whileUpdating(() -> {
            if (!state.isConfirmed()) {
                state.confirm();
                applyLatest();
                announce();
            }
        });
        // The framework follows when the lock is released, and only then knows what needs a restart.
        state.vouch();
        nodes.wake();
    }

    @Override
    public List<String> needsRestart() {
        return state.needsRestart();
    }

    @Override
    public void setNeedsRestart(Collection<String> keys) {
        if (state.setWaitingInFramework(keys)) {
            nodes.wake();
        }
    }

    @Override
    public void retry() {
        whileUpdating(() -> {
            if (state.isConfirmed() && latest.overlay() == null && !state.holdsLastUpdate()) {
                applyLatest();
                announce();
                nodes.wake();
            }
        });
    }

    @Override
    public void close() {
        synchronized (endLock) {
            if (nodes.isClosed()) {
                return;
            }
            stop();
            report(ExitWatch.INSTANCE.ending());
            ExitWatch.INSTANCE.removeSoon(this);
        }
        threads.awaitEnd();
    }

    @Override
    public void closeFailed() {
        synchronized (endLock) {
            stop();
            report(Ending.CRASH);
            ExitWatch.INSTANCE.remove(this);
        }
        threads.awaitEnd();
    }

    @Override
    public void mainFailed() {
        report(Ending.CRASH);
        nodes.wake();
    }

    @Override
    public void jvmEnds(Ending ending) {
        if (nodes.isClosed()) {
            report(ending);
        } else if (!state.isManaged()) {
            close();
        }
    }

    private void start(boolean hasRestartKeys) {
        long waitMs = Math.min(FIRST_WAIT_MS, timeoutMs / 5);
        Search.Read read = hasRestartKeys ? (link, query) -> polls.readFirst(link, query, waitMs) : polls::read;
        // A JVM with little CPU needs seconds for its first request, so a cache does not shorten the timeout.
        receive(loader.first(nodes, read));
        ExitWatch.INSTANCE.add(this);
        threads.start("confman-updates", this::follow);
        threads.start("confman-callbacks", this::runCallbacks);
    }

    private void stop() {
        nodes.close();
        callbacks.clear();
        changes.release();
    }

    private void follow() {
        long pauseMs = UPDATE_PAUSE_MS;
        while (!nodes.isClosed()) {
            try {
                nodes.pause(pauseMs);
                outliveMain();
                ExitWatch.INSTANCE.renewHandlers();
                poll().ifPresent(this::receive);
                pauseMs = UPDATE_PAUSE_MS;
            } catch (InterruptedException e) {
                // Only close ends the updates. A request may still run, so begin with a search.
                isConnected = false;
            } catch (ConfmanException e) {
                // The failure of one node is not worth a warning.
                pauseMs = isConnected ? nodes.backoffMs() : noteOutage(e);
                isConnected = false;
            } catch (Throwable e) {
                // A lack of threads or memory can pass.
                pauseMs = noteOutage(ConfmanException.foreign(Kind.UNAVAILABLE, "cannot update", e, true));
                isConnected = false;
            }
        }
    }

    private Optional<Update> poll() throws InterruptedException {
        if (isConnected && !nodes.turnHome(Time.nowMs())) {
            Update seen = latest;
            return nodes.ask(link -> polls.await(link, seen));
        }
        connection.renew();
        var search = new Search(polls::read, Search.Mode.RESUME, Math.min(timeoutMs, RESUME_MAX_MS));
        return Optional.of(nodes.search(search));
    }

    /** Other threads can keep the JVM alive after a reported crash. They still need the updates. */
    private void outliveMain() throws InterruptedException {
        if (polls.ending() != Ending.CRASH) {
            return;
        }
        long deadlineMs = Time.nowMs() + SURVIVAL_MS;
        while (!nodes.isClosed() && Time.nowMs() < deadlineMs) {
            nodes.pause(deadlineMs - Time.nowMs());
        }
        synchronized (endLock) {
            if (!nodes.isClosed()) {
                polls.beginProcess();
            }
        }
    }

    /** Warns once of an error that lasts. Returns the pause before the next search. */
    private long noteOutage(ConfmanException error) {
        if (nodes.isClosed()) {
            return 0;
        }
        ConfmanException before = outage;
        outage = error;
        if (before == null || before.kind() != error.kind()) {
            warnings.warn(error);
        }
        return error.kind() == Kind.UNAVAILABLE ? nodes.backoffMs() : Time.randomMs(1000, Backoff.MAX_MS);
    }

    private void receive(Update update) {
        whileUpdating(() -> {
            latest = update;
            if (state.isConfirmed() || !state.hasValue()) {
                applyLatest();
            }
            isConnected = update.source() == Source.CLUSTER;
            outage = null;
            announce();
        });
    }

    private void applyLatest() {
        // New values may be what makes the main thread fail.
        ExitWatch.INSTANCE.renewHandlers();
        state.receive(latest);
        if (!state.hasValue()) {
            throw state.error().orElseThrow();
        }
    }

    /** Tells the application and the cache. The status must be up to date by now, since a callback may read it. */
    private void announce() {
        Optional<ConfmanException> warning = state.takeWarning();
        changes.release();
        state.cacheable().ifPresent(loader::keep);
        warning.ifPresent(warnings::warn);
    }

    private void whileUpdating(Runnable step) {
        updateLock.lock();
        try {
            if (!nodes.isClosed()) {
                step.run();
            }
        } finally {
            updateLock.unlock();
        }
    }

    private void runCallbacks() {
        while (!nodes.isClosed()) {
            changes.acquireUninterruptibly();
            changes.drainPermits();
            callbacks.run(failure -> warnings.warn(
                    ConfmanException.foreign(Kind.CALLBACK, "a callback failed", failure, state.hasSeenSecrets())));
        }
    }

    private void report(Ending ending) {
        synchronized (endLock) {
            Update seen = latest;
            // Without a tag, no node has responded to this process.
            if (seen == null || seen.tag().isEmpty() || !polls.end(ending)) {
                return;
            }
            // An interrupt is a usual way to stop a program, and must not cost the goodbye.
            boolean wasInterrupted = Thread.interrupted();
            try {
                nodes.deliver(link -> polls.tell(link, seen));
            } catch (InterruptedException e) {
                wasInterrupted = true;
            } finally {
                if (wasInterrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }
    }
}
