package confman;

import confman.ConfmanException.Kind;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/** Sends the polls of a view, each with the whole report of the process. Any thread may use it. */
final class Polls {
    private final Protocol protocol;
    private final String name;
    private final Map<String, String> labels;
    private final State<?> state;
    private final Counters counters;
    private String process = newProcessName();
    private long sequence;
    private Ending ending = Ending.UNKNOWN;

    Polls(Options options, State<?> state, Counters counters) {
        this.protocol = new Protocol(options.selection());
        this.name = options.instanceName();
        this.labels = options.instanceLabels();
        this.state = state;
        this.counters = counters;
    }

    /** Reads all entries. */
    Update read(Link link, Map<String, String> consistency) {
        return protocol.polled(link.address(), send(link, consistency, null), Content.EMPTY);
    }

    /** Like {@link #read}, and lets the node hold the poll, so that the process can start as a canary. */
    Update readFirst(Link link, Map<String, String> consistency, long waitMs) {
        Map<String, String> query = new HashMap<>(consistency);
        query.put("wait", waitMs + "ms");
        return read(link, query);
    }

    /** Waits for a change. Returns null if there is none. */
    Update await(Link link, Update seen) {
        Map<String, String> query = new HashMap<>();
        query.put("wait", "5s");
        if (!seen.revision().isEmpty()) {
            query.put("minVersion", seen.revision());
        }
        if (seen.problem() == null) {
            query.put("delta", "true");
        }
        Response response = send(link, query, seen.tag());
        if (response.headers().containsKey("X-Confman-Stale-Ms")) {
            throw link.address().error(Kind.UNAVAILABLE, "its data is stale");
        }
        return response.status() == 204 ? null : protocol.polled(link.address(), response, seen.content());
    }

    /** Reports without waiting. */
    void tell(Link link, Update seen) {
        if (send(link, Map.of("wait", "0s"), seen.tag()).status() / 100 != 2) {
            throw link.address().error(Kind.UNAVAILABLE, "it does not take the report");
        }
    }

    /** Sets how all further reports end, and returns whether that is news. Nothing replaces a crash. */
    synchronized boolean end(Ending next) {
        if (ending == next || ending == Ending.CRASH) {
            return false;
        }
        ending = next;
        return true;
    }

    synchronized Ending ending() {
        return ending;
    }

    /** Goes on as another process, so that the last report of this one stays. */
    synchronized void beginProcess() {
        process = newProcessName();
        ending = Ending.UNKNOWN;
        counters.reset();
    }

    private Response send(Link link, Map<String, String> query, String seen) {
        return link.post(protocol.selection().target("instances", query), report(seen));
    }

    private synchronized Map<String, Object> report(String seen) {
        Map<String, Object> report = state.report(ending == Ending.CRASH);
        report.put("name", name);
        report.put("labels", labels);
        report.put("process", process);
        report.put("sequence", ++sequence);
        if (seen != null) {
            report.put("seen", seen);
        }
        Outcomes totals = counters.totals();
        if (totals.ok() + totals.failed() > 0) {
            report.put("outcomes", Map.of("ok", totals.ok(), "failed", totals.failed()));
        }
        if (ending != Ending.UNKNOWN) {
            report.put(ending == Ending.CRASH ? "crashed" : "leaving", true);
        }
        return report;
    }

    private static String newProcessName() {
        return HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
    }
}
