package confman;

import static java.util.Objects.requireNonNull;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The callbacks of a view. Only one thread at a time may run them. */
final class Callbacks<T> {
    private final Supplier<T> current;
    private final List<Registration> registrations = new CopyOnWriteArrayList<>();

    private final class Registration implements Live.Subscription {
        final Consumer<? super T> callback;
        T last = current.get();

        Registration(Consumer<? super T> callback) {
            this.callback = requireNonNull(callback);
        }

        @Override
        public void close() {
            registrations.remove(this);
        }
    }

    Callbacks(Supplier<T> current) {
        this.current = current;
    }

    Live.Subscription add(Consumer<? super T> callback) {
        var registration = new Registration(callback);
        registrations.add(registration);
        return registration;
    }

    void clear() {
        registrations.clear();
    }

    /** Calls each callback that has not seen the current value. */
    @SuppressWarnings("ReferenceEquality")
    void run(Consumer<Throwable> onFailure) {
        // The copy comes first, so that no registration knows a newer value than this round.
        List<Registration> round = List.copyOf(registrations);
        T value = current.get();
        for (Registration registration : round) {
            // An earlier callback may have removed this one.
            if (value != registration.last && registrations.contains(registration)) {
                registration.last = value;
                try {
                    registration.callback.accept(value);
                } catch (Throwable e) {
                    onFailure.accept(e);
                }
                // The callback may have rejected the value.
                value = current.get();
            }
        }
    }
}
