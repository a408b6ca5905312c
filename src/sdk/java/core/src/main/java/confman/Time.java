package confman;

import java.util.concurrent.ThreadLocalRandom;

/** Monotonic time and random pauses, in milliseconds. */
final class Time {
    private Time() {}

    static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }

    static long randomMs(long minMs, long maxMs) {
        return ThreadLocalRandom.current().nextLong(minMs, maxMs + 1);
    }
}
