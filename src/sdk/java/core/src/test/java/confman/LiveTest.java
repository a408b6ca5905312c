package confman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.stream.JsonReader;
import confman.ConfmanException.Kind;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
final class LiveTest {
    private static final Parser<Integer> SIZE = values -> values.getInt("size");

    @AutoClose
    private final FakeNode node = new FakeNode();

    private final BlockingQueue<ConfmanException> warnings = new LinkedBlockingQueue<>();
    private final BlockingQueue<Integer> changes = new LinkedBlockingQueue<>();
    private final Confman.Builder client = node.client().onError(warnings::add);
    private final AtomicInteger leastSize = new AtomicInteger();

    LiveTest() throws IOException {}

    @Test
    void errorsOfTheApplicationEndNoUpdates() throws Exception {
        leastSize.set(1);
        client.onError(error -> {
            warnings.add(error);
            Thread.currentThread().interrupt();
        });
        try (Live<Integer> view = client.live(this::validate)) {
            view.onChange(size -> {
                throw new StackOverflowError();
            });
            view.onChange(size -> changes.add(Thread.interrupted() ? -1 : size));
            node.publish(0);
            assertEquals(Optional.of("size"), warnings.take().key());
            for (int size = 2; size <= 3; size++) {
                node.publish(size);
                assertEquals(size, changes.take());
                assertEquals(Kind.CALLBACK, warnings.take().kind());
            }
        }
    }

    @Test
    void aCallbackRejectsWithAKeyBeforeLaterOnesSeeTheValue() throws Exception {
        try (Live<Integer> view = client.live(SIZE)) {
            view.onChange(size -> view.reject("too large", 2, "pool"));
            view.onChange(changes::add);
            node.rollOut(2);
            assertEquals("pool", node.awaitReport("rejected").object("rejected").string("key"));
            assertEquals(1, view.get());
            node.publish(3);
            assertEquals(3, changes.take());
        }
    }

    @Test
    void aChangeDuringAnIdleRoundKeepsTheOrderOfCallbacks() {
        // Two registrations and the start of the first round read the old value.
        var reads = new ArrayDeque<>(List.of("old", "old", "old"));
        var callbacks = new Callbacks<>(() -> reads.isEmpty() ? "new" : reads.remove());
        List<String> calls = new ArrayList<>();
        callbacks.add(value -> calls.add("first"));
        callbacks.add(value -> calls.add("second"));
        callbacks.run(Assertions::fail);
        callbacks.run(Assertions::fail);
        assertEquals(List.of("first", "second"), calls);
    }

    @Test
    void aCallbackSeesTheEndOfAnOutageWhileTheCacheIsWritten(@TempDir Path folder) throws Exception {
        Path cache = folder.resolve("cache");
        var status = new CompletableFuture<Status>();
        client.cache(cache).onError(error -> {
            if (error.kind() == Kind.CACHE) {
                status.join();
            }
        });
        try (Live<Integer> view = client.live(SIZE)) {
            view.onChange(size -> status.complete(view.status()));
            Files.delete(cache);
            Files.createDirectory(cache);
            node.publishAfterFailure(2);
            assertTrue(status.get().current());
        }
    }

    @Test
    void aParserThatHangsDelaysNoRejection() throws Exception {
        var gate = new Semaphore(2);
        node.rollOut(2);
        Parser<Integer> parser = values -> {
            gate.acquire();
            return SIZE.parse(values);
        };
        try (Live<Integer> view = client.live(parser)) {
            node.publish(3);
            await(gate::hasQueuedThreads);
            view.reject("too large");
            assertEquals(1, view.get());
            gate.release();
        }
    }

    @Test
    void anInterruptedThreadSaysGoodbyeAndEndsTheThreads() throws Exception {
        Live<Integer> view = client.live(SIZE);
        node.awaitReport("seen");
        assertTrue(hasViewThreads());
        Thread.currentThread().interrupt();
        view.close();
        assertTrue(Thread.interrupted());
        node.awaitReport("leaving");
        await(() -> !hasViewThreads());
        assertEquals(1, view.get());
        assertFalse(view.status().current());
        view.closeFailed();
        node.awaitReport("crashed");
    }

    @Test
    void aManagedViewVouchesForNothingUntilItIsConfirmed(@TempDir Path folder) throws Exception {
        Path cache = folder.resolve("cache");
        try (Managed<Integer> view = client.cache(cache).managed(SIZE, new ReentrantLock())) {
            node.publish(2);
            assertFalse(node.awaitReport(report -> report.string("seen", "").equals("size-2")).has("applied"));
            assertEquals(1, view.get());
            assertFalse(Files.exists(cache));
            view.confirm();
            assertEquals(2, view.get());
            assertTrue(Files.exists(cache));
            node.awaitReport("applied");
        }
    }

    @Test
    void confirmValidatesThePublishedValuesBeneathAnOverlay(@TempDir Path folder) {
        Path cache = folder.resolve("cache");
        node.rollOut(2);
        try (Managed<Integer> view = client.cache(cache).managed(this::validate, new ReentrantLock())) {
            leastSize.set(2);
            view.confirm();
            assertEquals(2, view.get());
            assertFalse(Files.exists(cache));
        }
    }

    @Test
    void aCrashBeforeTheConfirmationNamesTheOverlay() throws Exception {
        node.rollOut(2);
        client.managed(SIZE, new ReentrantLock()).closeFailed();
        assertEquals("1:1", node.awaitReport("crashed").object("applied").string("rollout"));
    }

    @Test
    void retryAppliesValuesThatFitByNow() throws Exception {
        try (Managed<Integer> view = client.managed(this::validate, new ReentrantLock())) {
            view.confirm();
            leastSize.set(3);
            node.publish(2);
            assertEquals(Kind.MISFIT, warnings.take().kind());
            view.retry();
            assertEquals(1, view.get());
            leastSize.set(2);
            view.retry();
            assertEquals(2, view.get());
            assertNull(warnings.peek());
        }
    }

    @Test
    void anUndeployedApplicationLeavesNoClassLoader() throws Exception {
        var deployment = new FutureTask<>(this::openAndCloseInOwnLoader);
        // Otherwise the handler of an earlier test would keep the second copy of the library from installing its own.
        Thread.setDefaultUncaughtExceptionHandler(null);
        Thread.currentThread().setUncaughtExceptionHandler(null);
        new Thread(deployment).start();
        WeakReference<ClassLoader> loader = deployment.get();
        await(() -> {
            System.gc();
            return loader.refersTo(null);
        });
    }

    private WeakReference<ClassLoader> openAndCloseInOwnLoader() throws Exception {
        URL[] classPath = Stream.of(Confman.class, JsonReader.class, FakeNode.class)
                .map(type -> type.getProtectionDomain().getCodeSource().getLocation())
                .toArray(URL[]::new);
        try (var loader = new URLClassLoader(classPath, ClassLoader.getPlatformClassLoader())) {
            var factory = loader.loadClass(FakeNode.class.getName()).getDeclaredMethod("client", int.class);
            factory.setAccessible(true);
            Object builder = factory.invoke(null, node.port());
            ((AutoCloseable) builder.getClass().getMethod("live").invoke(builder)).close();
            return new WeakReference<>(loader);
        }
    }

    private int validate(Values values) {
        int size = values.getInt("size");
        assertTrue(size >= leastSize.get());
        return size;
    }

    private static boolean hasViewThreads() {
        return Thread.getAllStackTraces().keySet().stream()
                .anyMatch(thread -> thread.getName().matches("confman-(updates|callbacks|request)"));
    }

    private static void await(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) {
            Thread.sleep(20);
        }
    }
}
