package confman;

/** Random pauses, whose limit doubles with each round over the nodes. */
final class Backoff {
    static final long MAX_MS = 5000;
    private static final long MIN_MS = 200;

    private final double growth;
    private long limitMs = MIN_MS;

    Backoff(int nodes) {
        growth = Math.pow(2, 1.0 / nodes);
    }

    long nextMs() {
        limitMs = Math.min(MAX_MS, Math.round(limitMs * growth));
        return Time.randomMs(limitMs / 4, limitMs);
    }

    void reset() {
        limitMs = MIN_MS;
    }
}
