package confman;

import confman.ConfmanException.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides which values a process runs, and what it reports. It does no I/O.
 *
 * <p>Only one thread at a time may call {@link #receive}. The parser runs outside the monitor, so a slow one delays
 * neither a rejection nor the last report.
 */
final class State<T> {
    private static final int ERROR_CHARS_MAX = 512;
    private static final int RESTART_KEYS_MAX = 20;

    /** An update with its value, or with the error that it has caused. */
    private record Parsed<T>(Update update, Values values, T value, ConfmanException error) {}

    /** Why the application rejects the value that it holds. The key can be null. */
    private record Complaint(String reason, String key) {}

    /** A rejection as the application sees it, and as the cluster does. */
    private record Rejection(String identity, ConfmanException error, Map<String, Object> report) {}

    private final Decoder<T> decoder;
    private final RestartKeys restartKeys;
    private final boolean isManaged;
    private volatile boolean isConfirmed;
    private volatile boolean hasSeenSecrets;
    private volatile Parsed<T> held;
    /** The last published entries that have fitted. */
    private volatile Parsed<T> fallback;

    private Update seen;
    private long heldSinceMs;
    private List<String> changedRestartKeys = List.of();
    private List<String> waitingInFramework = List.of();
    /** Whether the framework has said what it runs of the confirmed values. */
    private boolean isVouchedFor;

    private Complaint complaint;
    private Rejection rejectedPublished;
    /** It is repeated after the abort, so that people can see it. */
    private Rejection rejectedOverlay;
    /** The identity of the update that has caused a warning, until another one is accepted. */
    private String warnedOf;

    State(Decoder<T> decoder) {
        this(decoder, RestartKeys.NONE);
    }

    State(Decoder<T> decoder, RestartKeys restartKeys) {
        this(decoder, restartKeys, false);
    }

    private State(Decoder<T> decoder, RestartKeys restartKeys, boolean isManaged) {
        this.decoder = decoder;
        this.restartKeys = restartKeys;
        this.isVouchedFor = !isManaged;
        this.isManaged = isManaged;
        this.isConfirmed = !isManaged;
    }

    /** Returns the state of a {@link Managed} view. */
    static <T> State<T> managed(Decoder<T> decoder, RestartKeys restartKeys) {
        return new State<>(decoder, restartKeys, true);
    }

    T value() {
        return held.value();
    }

    boolean hasValue() {
        return held != null;
    }

    boolean isManaged() {
        return isManaged;
    }

    boolean isConfirmed() {
        return isConfirmed;
    }

    boolean hasSeenSecrets() {
        return hasSeenSecrets;
    }

    /** Returns the last published entries that have proved usable. */
    synchronized Optional<Update> cacheable() {
        return isConfirmed && fallback != null ? Optional.of(fallback.update()) : Optional.empty();
    }

    /** Returns why the last update is rejected. */
    synchronized Optional<ConfmanException> error() {
        return Optional.ofNullable(isRejectedOverlay(seen) ? rejectedOverlay : rejectedPublished).map(Rejection::error);
    }

    /** Like {@link #error}, but only once for a rollout or a tag. */
    synchronized Optional<ConfmanException> takeWarning() {
        Optional<ConfmanException> error = error();
        boolean isRepeated = seen.identity().equals(warnedOf);
        warnedOf = error.isPresent() ? seen.identity() : null;
        return isRepeated ? Optional.empty() : error;
    }

    synchronized boolean holdsLastUpdate() {
        return held != null && held.update().is(seen);
    }

    synchronized Status status(boolean isFollowing, ConfmanException outage) {
        Optional<ConfmanException> error = outage == null ? error() : Optional.of(outage);
        Update update = held.update();
        boolean isCurrent = isFollowing && error.isEmpty() && needsRestart().isEmpty();
        return new Status(isCurrent, update.source(), update.revision(), update.rollout(), error);
    }

    synchronized List<String> needsRestart() {
        return Stream.concat(changedRestartKeys.stream(), waitingInFramework.stream()).distinct().sorted().toList();
    }

    /** Returns whether that is news. */
    synchronized boolean setWaitingInFramework(Collection<String> keys) {
        List<String> before = needsRestart();
        waitingInFramework = List.copyOf(keys);
        if (!before.isEmpty()) {
            heldSinceMs = Time.nowMs();
        }
        return !before.equals(needsRestart());
    }

    synchronized void vouch() {
        isVouchedFor = true;
    }

    void receive(Update update) {
        Parsed<T> published = update.published().map(this::parse).orElse(null);
        if (update.overlay() == null) {
            decide(update, published, published);
        } else {
            decide(update, published, isRejectedOverlay(update) ? null : parse(update));
        }
    }

    synchronized void confirm() {
        isConfirmed = true;
        heldSinceMs = Time.nowMs();
        if (held.update().overlay() != null) {
            // The framework has validated only the overlay.
            fallback = null;
        }
    }

    /** Rejects the value if it is still the current one. Returns whether that is news. */
    @SuppressWarnings("ReferenceEquality")
    synchronized boolean reject(String reason, T value, String key) {
        if (value != held.value() || complaint != null) {
            return false;
        }
        List<Entry> known = new ArrayList<>(held.update().content().entries());
        if (fallback != null) {
            known.addAll(fallback.update().content().entries());
        }
        complaint = new Complaint(Secrets.mask(String.valueOf(reason), known), key);
        applyComplaint();
        return true;
    }

    /** Returns the members that are about values. A crash also names values that are not confirmed. */
    synchronized Map<String, Object> report(boolean isCrash) {
        Map<String, Object> report = new LinkedHashMap<>();
        List<String> waiting = needsRestart();
        if (held != null && !held.update().tag().isEmpty() && (isVouchedFor || isCrash)) {
            if (!waiting.isEmpty()) {
                report.put("needsRestart", waiting.stream().limit(RESTART_KEYS_MAX).toList());
            }
            Map<String, Object> applied = mark(held.update());
            applied.put("revision", held.update().revision());
            applied.put("forMs", complaint == null && isConfirmed ? Time.nowMs() - heldSinceMs : 0);
            report.put("applied", applied);
        }
        Rejection rejection = rejectedPublished == null ? rejectedOverlay : rejectedPublished;
        if (rejection != null && !rejection.identity().isEmpty()) {
            report.put("rejected", rejection.report());
        }
        return report;
    }

    private Parsed<T> parse(Update update) {
        if (Secrets.areAmong(update.content().entries())) {
            hasSeenSecrets = true;
        }
        try {
            Values values = decoder.values(update);
            for (Parsed<T> known : Arrays.asList(held, fallback)) {
                if (known != null && areSame(known.values(), values)) {
                    return new Parsed<>(update, known.values(), known.value(), null);
                }
            }
            return new Parsed<>(update, values, decoder.parse(values), null);
        } catch (ConfmanException e) {
            return new Parsed<>(update, null, null, e);
        }
    }

    private boolean areSame(Values one, Values other) {
        return isManaged ? one.entries().equals(other.entries()) : one.equals(other);
    }

    private synchronized void decide(Update update, Parsed<T> published, Parsed<T> offered) {
        seen = update;
        rejectedPublished = null;
        if (published != null && published.error() == null) {
            fallback = published;
        }
        // The application may have rejected the rollout while the parser ran.
        if (offered == null || isRejectedOverlay(update)) {
            hold(fallback);
        } else if (offered.error() == null) {
            hold(offered);
        } else {
            // The text of a parser can quote a draft, which not every reader of the namespace may see.
            rejectSeen(offered.error(), update.problem() == null ? "invalid value" : update.problem().getMessage());
        }
        applyComplaint();
    }

    private synchronized boolean isRejectedOverlay(Update update) {
        return rejectedOverlay != null && rejectedOverlay.identity().equals(update.identity());
    }

    private void hold(Parsed<T> next) {
        if (next == null) {
            return;
        }
        boolean isOther = held == null || !held.update().identity().equals(next.update().identity());
        if (isOther || !changedRestartKeys.isEmpty()) {
            heldSinceMs = Time.nowMs();
        }
        changedRestartKeys = restartKeys.changed(next.update().content());
        if (complaint != null && !areSame(held.values(), next.values())) {
            complaint = null;
        }
        held = next;
    }

    private void applyComplaint() {
        // The rejection of newer entries must not give way to that of older ones.
        if (complaint != null && holdsLastUpdate()) {
            String message = "the application rejects the values: " + complaint.reason();
            rejectSeen(new ConfmanException(Kind.MISFIT, message, complaint.key()), complaint.reason());
        }
    }

    private void rejectSeen(ConfmanException error, String publicText) {
        List<String> suspects = error.key().map(List::of).orElseGet(this::changedKeys);
        String key = suspects.size() == 1 ? suspects.get(0) : null;
        Map<String, Object> report = mark(seen);
        report.put("error", shorten(publicText));
        if (key != null) {
            report.put("key", shorten(key));
        }
        String names = suspects.isEmpty() ? "the values" : shorten(String.join(", ", suspects));
        if (seen.overlay() == null) {
            String context = error.key().isPresent() || suspects.isEmpty() ? "" : "after a change of " + names + ", ";
            rejectedPublished = new Rejection(seen.identity(), error.withContext(context, key), report);
        } else {
            String context = "this canary rejects " + names + " of rollout " + seen.overlay().rollout() + ": ";
            rejectedOverlay = new Rejection(seen.identity(), error.withContext(context, key), report);
        }
        hold(fallback);
    }

    private List<String> changedKeys() {
        if (fallback == null || seen.problem() != null) {
            return List.of();
        }
        return fallback.update().content().changedKeys(seen.content());
    }

    private static Map<String, Object> mark(Update update) {
        Map<String, Object> mark = new LinkedHashMap<>();
        mark.put("tag", update.tag());
        update.rollout().ifPresent(rollout -> mark.put("rollout", rollout));
        return mark;
    }

    private static String shorten(String text) {
        return text.substring(0, Math.min(text.length(), ERROR_CHARS_MAX));
    }
}
