package confman;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import confman.ConfmanException.Kind;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Runs requests in threads of their own, so that neither DNS nor a trickling response can hold the caller. There is at
 * most one link to each node. One thread starts and awaits requests. Any thread may wake it, or close all links.
 */
final class Requests implements AutoCloseable {
    /** The end of a request. Without an update and an error, nothing has changed. */
    record Result(Link link, Update update, ConfmanException error) {}

    private final Connection connection;
    private final ExecutorService executor;
    private final Map<Address, Link> links = new HashMap<>();
    private final Queue<Result> results = new ArrayDeque<>();
    private boolean isWoken;

    Requests(Connection connection, Threads threads) {
        this.connection = connection;
        this.executor = Executors.newCachedThreadPool(threads);
    }

    synchronized void start(Address address, Function<Link, Update> request) {
        if (!isClosed()) {
            Link link = links.computeIfAbsent(address, absent -> new Link(connection, address));
            executor.execute(() -> finish(run(link, request)));
        }
    }

    /** Returns nothing at the deadline, and after {@link #wake} or {@link #close}. */
    synchronized Optional<Result> await(long deadlineMs) throws InterruptedException {
        while (results.isEmpty() && !isWoken && !isClosed() && Time.nowMs() < deadlineMs) {
            MILLISECONDS.timedWait(this, deadlineMs - Time.nowMs());
        }
        isWoken = false;
        return Optional.ofNullable(results.poll());
    }

    synchronized void wake() {
        isWoken = true;
        notifyAll();
    }

    /** Closes the links to some nodes. Their requests yield no result. */
    synchronized void cancel(Predicate<Address> selected) {
        for (Address address : List.copyOf(links.keySet())) {
            if (selected.test(address)) {
                links.remove(address).close();
            }
        }
        results.removeIf(result -> !links.containsValue(result.link()));
    }

    void cancelAll() {
        cancel(address -> true);
    }

    boolean isClosed() {
        return executor.isShutdown();
    }

    @Override
    public synchronized void close() {
        executor.shutdown();
        cancelAll();
        notifyAll();
    }

    private synchronized void finish(Result result) {
        if (links.containsValue(result.link())) {
            results.add(result);
            notifyAll();
        }
    }

    private static Result run(Link link, Function<Link, Update> request) {
        try {
            return new Result(link, request.apply(link), null);
        } catch (ConfmanException e) {
            return new Result(link, null, e);
        } catch (Json.InvalidException e) {
            String why = "the response is not from a Confman node";
            return new Result(link, null, link.address().error(Kind.UNAVAILABLE, why));
        } catch (Throwable e) {
            String node = link.address().toString();
            return new Result(link, null, ConfmanException.foreign(Kind.UNAVAILABLE, node, e, true));
        }
    }
}
