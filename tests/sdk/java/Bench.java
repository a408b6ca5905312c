package contract;

import static java.util.Objects.requireNonNull;

import confman.Confman;
import confman.Live;
import confman.Values;
import java.nio.file.Path;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** For {@code scripts/sdk bench}, which sets each size that this prints. */
public final class Bench {
    private static final int CALLS = 10_000_000;

    private Bench() {}

    public static void main(String[] arguments) throws InterruptedException {
        try (Live<Values> view = Confman.namespace(arguments[0]).cache(Path.of("cache")).live()) {
            var plain = new AtomicReference<>(view.get());
            System.out.printf("get takes %.1f ns, an AtomicReference %.1f ns%n", nanos(view), nanos(plain::get));

            var changes = new Semaphore(0);
            view.onChange(values -> changes.release());
            for (int count = 1; count <= 10_500; count++) {
                System.out.println(count + 1);
                changes.acquire();
                if (count % 5000 == 500) {
                    System.out.printf("after %d updates: %d KiB of heap%n", count, heapBytes() / 1024);
                }
            }
        }
    }

    private static double nanos(Supplier<Values> source) {
        long best = Long.MAX_VALUE;
        for (int round = 0; round < 15; round++) {
            long began = System.nanoTime();
            for (int i = 0; i < CALLS; i++) {
                requireNonNull(source.get());
            }
            best = Math.min(best, System.nanoTime() - began);
        }
        return (double) best / CALLS;
    }

    private static long heapBytes() {
        // The serial collector leaves some garbage in place, except in every fourth run.
        long least = Long.MAX_VALUE;
        for (int run = 0; run < 4; run++) {
            System.gc();
            least = Math.min(least, Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory());
        }
        return least;
    }
}
