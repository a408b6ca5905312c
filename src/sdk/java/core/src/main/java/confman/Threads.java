package confman;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;

/** Makes the daemon threads of a view, and waits for their end. */
final class Threads implements ThreadFactory {
    /** A thread that hangs in DNS or in code of the application holds {@code close} only this long. */
    private static final long JOIN_MS = 1000;

    private final ClassLoader classLoader = Thread.currentThread().getContextClassLoader();
    private final List<Thread> made = new CopyOnWriteArrayList<>();

    @Override
    public Thread newThread(Runnable work) {
        // It must not inherit the thread locals of whichever request has opened the view.
        var thread = new Thread(null, work, "confman-request", 0, false);
        thread.setDaemon(true);
        thread.setContextClassLoader(classLoader);
        made.removeIf(old -> old.getState() == Thread.State.TERMINATED);
        made.add(thread);
        return thread;
    }

    void start(String name, Runnable work) {
        Thread thread = newThread(work);
        thread.setName(name);
        thread.start();
    }

    void awaitEnd() {
        long deadlineMs = Time.nowMs() + JOIN_MS;
        try {
            for (Thread thread : made) {
                if (!thread.equals(Thread.currentThread())) {
                    MILLISECONDS.timedJoin(thread, deadlineMs - Time.nowMs());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
