package confman.spring;

import java.util.Objects;

/**
 * The current values of a {@code @ConfigurationProperties} class or record. Inject it like any bean.
 *
 * @param <T> the type of the properties bean
 */
@FunctionalInterface
public interface LiveProperties<T> {
    /**
     * Returns a valid snapshot, without I/O. A change makes a new snapshot, and leaves earlier ones as they are. All
     * callers share it, so do not modify it.
     */
    T get();

    /** Returns properties that never change, for tests. */
    static <T> LiveProperties<T> fixed(T properties) {
        Objects.requireNonNull(properties, "properties");
        return () -> properties;
    }
}
