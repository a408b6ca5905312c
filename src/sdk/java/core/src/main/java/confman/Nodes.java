package confman;

import confman.ConfmanException.Kind;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Chooses a current node, and stays with it until it fails. A random home node spreads the processes. One thread reads.
 * Any thread may call {@link #wake}, {@link #close} and {@link #deliver}.
 */
final class Nodes implements AutoCloseable {
    /** A node that holds a poll for longer counts as frozen. */
    private static final long FROZEN_MS = 7000;
    /** It leaves time for a TLS handshake in a JVM that has little CPU. */
    private static final long LAST_REPORT_MS = 2000;

    private static final long RETURN_MIN_MS = 120_000;
    private static final long RETURN_MAX_MS = 240_000;

    private final Connection connection;
    private final Threads threads;
    private final Requests requests;
    private final Backoff backoff;
    private final Address home;
    /** The chosen node is the first one. */
    private volatile List<Address> order;

    private long returnAtMs;

    Nodes(Connection connection, Threads threads) {
        this.connection = connection;
        this.threads = threads;
        requests = new Requests(connection, threads);
        List<Address> shuffled = new ArrayList<>(connection.addresses());
        Collections.shuffle(shuffled);
        order = shuffled;
        home = shuffled.get(0);
        backoff = new Backoff(shuffled.size());
    }

    Update search(Search search) throws InterruptedException {
        requests.cancelAll();
        Requests.Result result;
        try {
            result = search.run(order, requests, backoff);
        } catch (ConfmanException e) {
            requests.cancelAll();
            throw e;
        }
        Address chosen = result.link().address();
        requests.cancel(address -> !address.equals(chosen));
        prefer(chosen);
        returnAtMs = Time.nowMs() + Time.randomMs(RETURN_MIN_MS, RETURN_MAX_MS);
        return result.update();
    }

    /** Asks the chosen node. Returns nothing if there is no change, and after {@link #wake}. */
    Optional<Update> ask(Function<Link, Update> request) throws InterruptedException {
        Address chosen = order.get(0);
        long deadlineMs = Time.nowMs() + FROZEN_MS;
        requests.start(chosen, request);
        Optional<Requests.Result> result = requests.await(deadlineMs);
        if (result.isPresent() && result.get().error() == null) {
            backoff.reset();
            return Optional.ofNullable(result.get().update());
        }
        requests.cancelAll();
        if (result.isEmpty() && Time.nowMs() < deadlineMs) {
            return Optional.empty();
        }
        List<Address> rotated = new ArrayList<>(order);
        Collections.rotate(rotated, -1);
        order = rotated;
        throw chosen.error(Kind.UNAVAILABLE, "the poll has failed");
    }

    /** Returns whether a search is due, which then asks the home node first, and the chosen node second. */
    boolean turnHome(long nowMs) {
        if (nowMs < returnAtMs) {
            return false;
        }
        returnAtMs = nowMs + Time.randomMs(RETURN_MIN_MS, RETURN_MAX_MS);
        // The address may be that of a load balancer, which spreads only new connections.
        requests.cancelAll();
        boolean isAway = !order.get(0).equals(home);
        prefer(home);
        return isAway;
    }

    /** Sends the last report to one node after the other, until one takes it. It also works after {@link #close}. */
    void deliver(Consumer<Link> report) throws InterruptedException {
        Queue<Address> untried = new ArrayDeque<>(order);
        int remaining = untried.size();
        long hedgeMs = LAST_REPORT_MS / (remaining + 1);
        try (var attempts = new Requests(connection, threads)) {
            Function<Link, Update> request = link -> {
                report.accept(link);
                return null;
            };
            long deadlineMs = Time.nowMs() + LAST_REPORT_MS;
            while (remaining > 0 && Time.nowMs() < deadlineMs) {
                if (!untried.isEmpty()) {
                    attempts.start(untried.remove(), request);
                }
                Optional<Requests.Result> result = attempts.await(Math.min(deadlineMs, Time.nowMs() + hedgeMs));
                if (result.isPresent()) {
                    if (result.get().error() == null) {
                        return;
                    }
                    remaining--;
                }
            }
        }
    }

    long backoffMs() {
        return backoff.nextMs();
    }

    void pause(long pauseMs) throws InterruptedException {
        requests.await(Time.nowMs() + pauseMs);
    }

    /** Ends a poll or a pause, so that the next report leaves at once. */
    void wake() {
        requests.wake();
    }

    boolean isClosed() {
        return requests.isClosed();
    }

    @Override
    public void close() {
        requests.close();
    }

    private void prefer(Address address) {
        List<Address> next = new ArrayList<>(order);
        next.remove(address);
        next.add(0, address);
        order = next;
    }
}
