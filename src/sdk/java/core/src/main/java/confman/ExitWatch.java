package confman;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.lang.Thread.UncaughtExceptionHandler;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Tells the views how the process ends. Its hook and its handlers are installed only while it has views. */
final class ExitWatch {
    static final ExitWatch INSTANCE = new ExitWatch();
    /** If the process fails this soon after a goodbye, it has probably closed the view on its way out. */
    private static final long CORRECTION_MS = 10_000;

    private static final int CLOSED_VIEWS_MAX = 16;

    interface View {
        void mainFailed();

        void jvmEnds(Ending ending);
    }

    private record Closed(View view, long expiresAtMs) {}

    /** Sees an uncaught exception before the handler of the application, which may end the JVM. */
    private record Handler(UncaughtExceptionHandler next) implements UncaughtExceptionHandler {
        @Override
        public void uncaughtException(Thread thread, Throwable error) {
            try {
                // Spring Boot DevTools ends the main thread with this exception after a good start.
                if (!error.getClass().getName().endsWith("$SilentExitException")) {
                    INSTANCE.threadFailed(thread);
                }
            } finally {
                if (next != null) {
                    next.uncaughtException(thread, error);
                } else {
                    // The JVM does this if there is no handler.
                    System.err.print("Exception in thread \"" + thread.getName() + "\" ");
                    error.printStackTrace();
                }
            }
        }
    }

    /** Null if it had ended before the first view was opened. */
    private final Thread main = findMainThread();

    private final Set<View> views = new HashSet<>();
    private final Queue<Closed> closed = new ArrayDeque<>();
    private Thread hook;
    private boolean isExpiring;
    private volatile boolean hasMainFailed;
    /** Until this time, the end of the last thread is taken for the result of a failed worker. */
    private volatile long blamesWorkerUntilMs = Long.MIN_VALUE;

    private ExitWatch() {}

    /** Returns what a view that is closed now should report. */
    Ending ending() {
        return switch (ShutdownCause.current()) {
            case NONE, SIGNAL -> Ending.GOODBYE;
            case LAST_THREAD -> hasMainFailed || Time.nowMs() < blamesWorkerUntilMs ? Ending.CRASH : Ending.GOODBYE;
            case EXIT -> hasMainFailed ? Ending.CRASH : Ending.UNKNOWN;
        };
    }

    synchronized void add(View view) {
        if (views.isEmpty()) {
            hook = new Thread(null, this::jvmEnds, "confman-exit", 0, false);
            hook.setContextClassLoader(null);
            unlessShuttingDown(() -> Runtime.getRuntime().addShutdownHook(hook));
        }
        views.add(view);
        renewHandlers();
    }

    synchronized void remove(View view) {
        closed.removeIf(entry -> entry.view().equals(view));
        notifyAll();
        if (!views.remove(view) || !views.isEmpty()) {
            return;
        }
        unlessShuttingDown(() -> Runtime.getRuntime().removeShutdownHook(hook));
        hook = null;
        if (Thread.getDefaultUncaughtExceptionHandler() instanceof Handler handler) {
            Thread.setDefaultUncaughtExceptionHandler(handler.next());
        }
        if (isMainAlive() && main.getUncaughtExceptionHandler() instanceof Handler handler) {
            main.setUncaughtExceptionHandler(handler.next());
        }
    }

    /** Keeps a closed view while its goodbye may need a correction: {@code close} cannot see an exception in flight. */
    synchronized void removeSoon(View view) {
        if (isUndeploying()) {
            remove(view);
            return;
        }
        renewHandlers();
        closed.add(new Closed(view, Time.nowMs() + CORRECTION_MS));
        if (closed.size() > CLOSED_VIEWS_MAX) {
            remove(closed.element().view());
        }
        if (!isExpiring) {
            new Threads().start("confman-goodbye", this::expireClosed);
            isExpiring = true;
        }
    }

    /** Wraps the current handlers. The application may have replaced them since the last call. */
    synchronized void renewHandlers() {
        if (views.isEmpty()) {
            return;
        }
        wrap(Thread.getDefaultUncaughtExceptionHandler(), Thread::setDefaultUncaughtExceptionHandler);
        if (isMainAlive()) {
            wrap(main.getUncaughtExceptionHandler(), main::setUncaughtExceptionHandler);
        }
    }

    private static void wrap(UncaughtExceptionHandler current, Consumer<UncaughtExceptionHandler> setter) {
        // By name, or else the copies of this class in two class loaders would wrap each other without end.
        if (current == null || !current.getClass().getName().equals(Handler.class.getName())) {
            setter.accept(new Handler(current));
        }
    }

    private synchronized void expireClosed() {
        while (!closed.isEmpty()) {
            Closed oldest = closed.element();
            try {
                MILLISECONDS.timedWait(this, oldest.expiresAtMs() - Time.nowMs());
                if (Time.nowMs() >= oldest.expiresAtMs()) {
                    remove(oldest.view());
                }
            } catch (InterruptedException e) {
                // A container wants this thread to end.
                List.copyOf(closed).forEach(entry -> remove(entry.view()));
            }
        }
        isExpiring = false;
    }

    private void threadFailed(Thread thread) {
        // After SIGTERM, threads often fail because a hook has closed what they use.
        if (ShutdownCause.current() == ShutdownCause.SIGNAL) {
            return;
        }
        if (thread.equals(main)) {
            if (!hasMainFailed) {
                hasMainFailed = true;
                tellAll(View::mainFailed);
            }
        } else if (!thread.isDaemon() && !isMainAlive()) {
            blamesWorkerUntilMs = Time.nowMs() + CORRECTION_MS;
        }
    }

    private void jvmEnds() {
        Ending ending = ending();
        tellAll(view -> view.jvmEnds(ending));
    }

    /** Tells the views in parallel, since each may wait for a cluster that is away. */
    private void tellAll(Consumer<View> message) {
        var threads = new Threads();
        List<CompletableFuture<Void>> reports = new ArrayList<>();
        synchronized (this) {
            for (View view : views) {
                Runnable report = () -> message.accept(view);
                reports.add(CompletableFuture.runAsync(report, work -> threads.start("confman-exit", work)));
            }
        }
        reports.forEach(CompletableFuture::join);
    }

    /** Returns whether a server closes one of its applications, and so wants the class loader back at once. */
    private boolean isUndeploying() {
        boolean isUnloadable = !ClassLoader.getSystemClassLoader().equals(ExitWatch.class.getClassLoader());
        return isUnloadable && isMainAlive() && !main.equals(Thread.currentThread());
    }

    private boolean isMainAlive() {
        return main != null && main.isAlive();
    }

    private static void unlessShuttingDown(Runnable changeOfHooks) {
        try {
            changeOfHooks.run();
        } catch (IllegalStateException e) {
            // The hooks are already running.
        }
    }

    /** The main thread can be renamed, but it is the oldest. After its end, the oldest is a daemon of the JVM. */
    private static Thread findMainThread() {
        Thread oldest =
                Collections.min(Thread.getAllStackTraces().keySet(), Comparator.comparingLong(Thread::threadId));
        return oldest.isDaemon() ? null : oldest;
    }
}
