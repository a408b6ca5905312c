package confman;

import confman.ConfmanException.Kind;
import confman.Status.Source;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/** One attempt to read from a node that a majority confirms. */
final class Search {
    /** If a node has not responded after this time, the next one is asked too. */
    static final int HEDGE_MS = 750;
    /** How long a node may wait for a majority. It covers an election. */
    private static final long CONFIRM_MS = 2500;

    /** Reads all entries from a node, with these query parameters. */
    interface Read {
        Update from(Link link, Map<String, String> consistency);
    }

    enum Mode {
        /** Retries until the deadline, and settles for a stale node. */
        START,
        /** Like {@link #START}, and ends when each node has failed once. */
        START_WITH_CACHE,
        /** Retries until the deadline, and takes only a current node. */
        RESUME
    }

    private final Read read;
    private final Mode mode;
    private final long limitMs;
    private final Map<Address, Long> dueAtMs = new LinkedHashMap<>();
    private final Map<Address, Requests.Result> failures = new HashMap<>();

    Search(Read read, Mode mode, long limitMs) {
        this.read = read;
        this.mode = mode;
        this.limitMs = limitMs;
    }

    /** Returns the result of a current node, or else that of the newest stale one. Other requests may still run. */
    Requests.Result run(List<Address> order, Requests requests, Backoff backoff) throws InterruptedException {
        long hedgeMs = Math.min(HEDGE_MS, limitMs / 2 / order.size());
        for (int i = 0; i < order.size(); i++) {
            dueAtMs.put(order.get(i), Time.nowMs() + i * hedgeMs);
        }
        long deadlineMs = Time.nowMs() + limitMs;
        boolean insists = mode != Mode.START_WITH_CACHE;
        while (!requests.isClosed() && Time.nowMs() < deadlineMs && (insists || failures.size() < order.size())) {
            long nextDueMs = startDue(requests);
            Requests.Result result = requests.await(Math.min(nextDueMs, deadlineMs)).orElse(null);
            if (result == null) {
                continue;
            }
            if (result.error() == null && result.update().source() == Source.CLUSTER) {
                return result;
            }
            Address address = result.link().address();
            requests.cancel(address::equals);
            failures.put(address, result);
            advanceNextUntried();
            if (isOutage(result)) {
                long pauseMs = Math.min(result.link().retryAfterMs(), Backoff.MAX_MS) + backoff.nextMs();
                dueAtMs.put(address, Time.nowMs() + pauseMs);
            } else {
                // Stale data or a refusal. Another node may know better.
                deadlineMs = Math.min(deadlineMs, Time.nowMs() + CONFIRM_MS);
                insists = false;
            }
        }
        return settle(order);
    }

    /** Starts the requests that are due, and returns the time of the next one. */
    private long startDue(Requests requests) {
        long nextMs = Long.MAX_VALUE;
        for (Address address : List.copyOf(dueAtMs.keySet())) {
            if (dueAtMs.get(address) <= Time.nowMs()) {
                dueAtMs.remove(address);
                requests.start(address, this::ask);
            } else {
                nextMs = Math.min(nextMs, dueAtMs.get(address));
            }
        }
        return nextMs;
    }

    private void advanceNextUntried() {
        dueAtMs.keySet().stream()
                .filter(address -> !failures.containsKey(address))
                .findFirst()
                .ifPresent(address -> dueAtMs.put(address, Time.nowMs()));
    }

    private Update ask(Link link) {
        long confirmMs = Math.max(1, Math.min(CONFIRM_MS, limitMs / 3));
        try {
            return read.from(link, Map.of("consistency", "linearizable", "timeout", confirmMs + "ms"));
        } catch (ConfmanException e) {
            if (mode == Mode.RESUME || link.lastStatus() != 503) {
                throw e;
            }
        }
        // A stale node may have missed the abort of a rollout, or the creation of the namespace.
        return read.from(link, Map.of())
                .published()
                .filter(update -> update.problem() == null || update.problem().kind() != Kind.NOT_FOUND)
                .orElseThrow(() -> link.address().error(Kind.UNAVAILABLE, "it is stale, and lacks the entries"))
                .asStale();
    }

    private Requests.Result settle(List<Address> order) {
        List<Requests.Result> stale = new ArrayList<>();
        var causes = new StringJoiner("; ");
        for (Address address : order) {
            Requests.Result result = failures.get(address);
            if (result == null) {
                causes.add(address + ": no response");
            } else if (isOutage(result)) {
                causes.add(result.error().getMessage());
            } else if (result.error() != null) {
                // A new exception has the frames of the caller.
                throw new ConfmanException(result.error().kind(), result.error().getMessage());
            } else {
                stale.add(result);
            }
        }
        return stale.stream()
                .max(Comparator.comparing(Requests.Result::update, Update::compareRevision))
                .orElseThrow(() -> new ConfmanException(Kind.UNAVAILABLE, "the cluster is unavailable: " + causes));
    }

    private static boolean isOutage(Requests.Result result) {
        return result.error() != null && result.error().kind() == Kind.UNAVAILABLE;
    }
}
