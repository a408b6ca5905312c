package confman;

import confman.Status.Source;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** A view without a cluster, whose value only {@code set} changes. {@link Confman#fixed} creates it. */
public sealed class Fixed<T> implements Live<T> permits FileView {
    private final Source source;
    private final boolean flat;
    private final State<T> state;
    private final Callbacks<T> callbacks;
    private final Counters counters = new Counters();
    private List<Entry> entries;
    private volatile boolean isClosed;

    Fixed(List<Entry> entries, Source source, Decoder<T> decoder) {
        this.source = source;
        this.flat = decoder.flat();
        this.state = new State<>(decoder);
        this.callbacks = new Callbacks<>(state::value);
        hold(entries);
    }

    /** Replaces all values. It runs the parser and the callbacks before it returns, and throws their errors. */
    public synchronized void set(Map<String, ?> values) {
        hold(Documents.entries(values, flat));
        runCallbacks();
    }

    /** Like {@link #set(Map)}, for one key and all that is nested in it. */
    public synchronized void set(String key, Object value) {
        List<Entry> next = new ArrayList<>(entries);
        next.removeIf(entry -> flat ? entry.key().equals(key) : overlap(entry.path(), Keys.divide(key)));
        next.addAll(Documents.entries(Collections.singletonMap(key, value), flat));
        hold(next);
        runCallbacks();
    }

    /** Returns what {@link #record} has counted. */
    public Outcomes outcomes() {
        return counters.totals();
    }

    @Override
    public T get() {
        return state.value();
    }

    @Override
    public Status status() {
        return state.status(!isClosed, null);
    }

    @Override
    public Subscription onChange(Consumer<? super T> callback) {
        return callbacks.add(callback);
    }

    @Override
    public void record(boolean ok) {
        counters.record(ok);
    }

    @Override
    public void reject(String reason, T value, String key) {
        if (!isClosed) {
            state.reject(reason, value, key);
        }
    }

    @Override
    public void close() {
        isClosed = true;
        callbacks.clear();
    }

    @Override
    public void closeFailed() {
        close();
    }

    private void hold(List<Entry> next) {
        List<Entry> sorted = next.stream().sorted(Comparator.comparing(Entry::key)).toList();
        state.receive(Update.of(new Content(sorted, List.of(), List.of()), "", source));
        if (!state.holdsLastUpdate()) {
            throw state.error().orElseThrow();
        }
        entries = sorted;
    }

    private void runCallbacks() {
        List<Throwable> failures = new ArrayList<>();
        callbacks.run(failures::add);
        if (failures.isEmpty()) {
            return;
        }
        Throwable first = failures.get(0);
        if (first instanceof Error error) {
            throw error;
        }
        throw first instanceof RuntimeException unchecked ? unchecked : new IllegalStateException(first);
    }

    private static boolean overlap(List<String> one, List<String> other) {
        int length = Math.min(one.size(), other.size());
        return one.subList(0, length).equals(other.subList(0, length));
    }
}
