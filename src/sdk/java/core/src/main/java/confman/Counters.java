package confman;

import java.util.concurrent.atomic.LongAdder;

/** Counts outcomes without contention between the threads of a server. */
final class Counters {
    private final LongAdder ok = new LongAdder();
    private final LongAdder failed = new LongAdder();

    void record(boolean isOk) {
        (isOk ? ok : failed).increment();
    }

    Outcomes totals() {
        return new Outcomes(ok.sum(), failed.sum());
    }

    void reset() {
        ok.reset();
        failed.reset();
    }
}
