package confman;

/** Turns the values of one revision into the type of the application, which should be immutable. */
@FunctionalInterface
public interface Parser<T> {
    /**
     * Returns the value, which is not null. It must have no side effects: a canary also parses the published values.
     *
     * @throws Exception to refuse the values; {@link ConfmanException#misfit} names the key
     */
    T parse(Values values) throws Exception;
}
