package confman;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The last good value of a namespace. Any thread may use it. */
public interface Live<T> extends Supplier<T>, AutoCloseable {
    /** Returns the value of one revision. It never waits, and also works after {@link #close}. */
    @Override
    T get();

    /** Returns where the value is from, and whether it is up to date. */
    Status status();

    /**
     * Returns the {@linkplain Confman.Builder#restartKeys restart keys} that have other values than at the start. While
     * there are any, the view is not current.
     */
    default List<String> needsRestart() {
        return List.of();
    }

    /**
     * Calls back with the newest value after a change, and can skip values that follow closely. Callbacks run in one
     * thread, in the order of their registration. A failure is a warning, and rejects nothing.
     */
    Subscription onChange(Consumer<? super T> callback);

    /** Counts one request or job, without I/O. A rollout is aborted if its canaries fail clearly more of them. */
    void record(boolean ok);

    /**
     * Reports that the application cannot work with the current value. A rollout is aborted, and the view returns to
     * the published value. A published value stays. All readers of the namespace can see the reason.
     */
    default void reject(String reason) {
        reject(reason, get());
    }

    /** Like {@link #reject(String)}, and does nothing unless {@link #get} still returns this object. */
    default void reject(String reason, T value) {
        reject(reason, value, null);
    }

    /** Like {@link #reject(String, Object)}, and names the key at fault, unless that is null. */
    void reject(String reason, T value, String key);

    /**
     * Stops the updates, and says goodbye. If the process fails within ten seconds, the goodbye is corrected. During
     * {@link System#exit}, whose code a library cannot see, it reports nothing.
     */
    @Override
    void close();

    /** Stops the updates, and reports a crash, also after {@link #close}. */
    void closeFailed();

    /** The registration of a callback. */
    interface Subscription extends AutoCloseable {
        /** Removes the callback. A call that has begun runs to its end. */
        @Override
        void close();
    }
}
