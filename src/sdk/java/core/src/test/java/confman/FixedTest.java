package confman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class FixedTest {
    private final Fixed<Integer> view = Confman.fixed(Map.of("pool.size", 1), values -> values.getInt("pool.size"));
    private final List<Integer> changes = new ArrayList<>();

    @Test
    void setRunsTheCallbacksOfAChange() {
        Live.Subscription subscription = view.onChange(changes::add);
        view.set("pool", Map.of("size", 2000));
        view.set("pool.size", 2000);
        view.set(Map.of("pool.size", "3"));
        subscription.close();
        view.set("pool.size", 4);
        assertEquals(List.of(2000, 3), changes);
    }

    @Test
    void aMisfitIsThrownAndForgotten() {
        assertThrows(ConfmanException.class, () -> view.set("pool.size", "many"));
        view.set("other", true);
        assertEquals(1, view.get());
        assertTrue(view.status().current());
    }

    @Test
    void theErrorOfACallbackIsThrownAfterAllHaveRun() {
        view.onChange(size -> assertEquals(0, size));
        view.onChange(changes::add);
        assertThrows(AssertionError.class, () -> view.set("pool.size", 2));
        assertEquals(List.of(2), changes);
    }

    @Test
    void itShowsOutcomesAndRejections() {
        List.of(true, false, true).forEach(view::record);
        assertEquals(new Outcomes(2, 1), view.outcomes());
        view.reject("of another value", 2);
        assertTrue(view.status().current());
        view.reject("too small");
        assertTrue(view.status().error().orElseThrow().getMessage().endsWith("too small"));
    }
}
