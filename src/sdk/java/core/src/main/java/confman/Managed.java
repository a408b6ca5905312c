package confman;

import java.util.Collection;

/**
 * A view for a framework that can validate values only after it has started with them.
 *
 * <p>Until {@link #confirm}, the view keeps its first value, vouches for no rollout, and writes no cache. Any change of
 * {@link Values#entries} is a change, also one of their layers. The framework must close the view when the JVM ends.
 */
public interface Managed<T> extends Live<T> {
    /** Declares that the first value works, and applies the newest values before it returns. */
    void confirm();

    /** Parses published values again that the parser has refused, because its verdict may have changed. */
    void retry();

    /** Declares the keys whose values the framework has and does not run, in place of the last call. */
    default void setNeedsRestart(Collection<String> keys) {}
}
