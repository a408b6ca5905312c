package confman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

final class ValuesTest {
    @Test
    void gettersAcceptValuesAsPeopleStoreThem() {
        assertEquals(8080, with(" 8080\r\n").getInt("a.b"));
        assertEquals(10, with(10.0).getInt("a.b"));
        assertEquals(9007199254740993L, with("9007199254740993").getLong("a.b"));
        assertEquals(0.25, with("0.25").getDouble("a.b"));
        assertEquals("8080", with(8080).getString("a.b"));
        assertTrue(with("True").getBoolean("a.b"));
        assertFalse(with(0).getBoolean("a.b", true));
        for (String text : List.of("90s", "1m30s", "1.5m", "90000 ms", "PT90S")) {
            assertEquals(Duration.ofSeconds(90), with(text).getDuration("a.b"));
        }
        assertEquals(7, with(null).getInt("a.b", 7));
    }

    @Test
    void anErrorNamesTheKeyAndNeverTheValue() {
        assertRefused("2147483648", Values::getInt);
        assertRefused("1.5", Values::getLong);
        assertRefused("1e999999999", Values::getLong);
        assertRefused("30d", Values::getDouble);
        assertRefused("maybe", (values, key) -> values.getBoolean(key, true));
        assertRefused(45, Values::getDuration);
        assertRefused("1h45", Values::getDuration);
        assertRefused(List.of(1), Values::getString);
        assertRefused(null, Values::getString);
        assertRefused("no uri", (values, key) -> values.get(key, URI::create));
    }

    @Test
    void keysReachIntoJsonAndNamesWithDots() {
        Map<String, ?> stored = Map.of("pod", Map.of("k8s.io/ports", List.of(Map.of("number", 80))));
        for (Values values : List.of(Confman.fixed(stored).get(), Confman.fixedFlat(stored, all -> all).get())) {
            assertEquals(80, values.getInt("pod.k8s.io/ports[0].number"));
            assertFalse(values.has("pod.k8s.io/ports[1].number"));
        }
    }

    @Test
    void aListHasThreeForms() {
        Values indexed = Confman.fixed(Map.of("a.b[0]", "x", "a.b[1]", 2)).get();
        for (Values values : List.of(indexed, with("x, 2"), with(List.of("x", 2)))) {
            assertEquals(List.of("x", "2"), values.getStrings("a.b", List.of()));
        }
    }

    @Test
    void aStringIsAJsonListOnlyIfItParses() {
        assertEquals(List.of("x,y", "2"), with("[\"x,y\", 2]").getStrings("a.b"));
        assertEquals(List.of("[::1]:80", "[::2]:80"), with("[::1]:80,[::2]:80").getStrings("a.b"));
        assertEquals(List.of("1", "2"), with("1,2").getStrings("a.b"));
        assertEquals(List.of(), with("").getStrings("a.b"));
    }

    @Test
    void numbersKeepTheirDigits() {
        // A prefix of the first one overflows a long to zero.
        for (String digits : List.of("184467440737095516160", "-9223372036854775809", "0.10", "0.0000001")) {
            var entry = new Entry(List.of("a"), "json", "[" + digits + "]", false, 0);
            assertEquals(digits, new Values(List.of(entry), false).getString("a[0]"));
        }
    }

    @Test
    void nothingCanBeChanged() {
        Map<?, ?> inner = (Map<?, ?>) with(List.of(1)).asMap().get("a");
        assertThrows(UnsupportedOperationException.class, inner::clear);
        assertThrows(UnsupportedOperationException.class, ((List<?>) inner.get("b"))::clear);
    }

    @Test
    void textsHideASecretThatIsMergedWithAnotherLayer() {
        var parent = new Entry(List.of("db"), "json", "{\"password\":\"hunter2\"}", true, 1);
        var own = new Entry(List.of("db", "user"), "string", "shop", false, 0);
        var values = new Values(List.of(parent, own), false);
        assertEquals("{db={user=shop, password=(secret)}}", values.toString());
        assertEquals("[db=(secret), db.user=shop]", values.entries().toString());
        Parser<String> careless = all -> {
            throw ConfmanException.misfit("db", all.getString("db.password") + " is short");
        };
        var error = assertThrows(ConfmanException.class, () -> new Decoder<>(careless, false).parse(values));
        assertEquals("db does not fit: (secret) is short", error.getMessage());
    }

    private static Values with(Object value) {
        return Confman.fixed(Collections.singletonMap("a.b", value)).get();
    }

    private static void assertRefused(Object value, BiFunction<Values, String, ?> getter) {
        Values values = with(value);
        var error = assertThrows(ConfmanException.class, () -> getter.apply(values, "a.b"));
        assertEquals(Optional.of("a.b"), error.key());
        assertFalse(error.getMessage().contains(String.valueOf(value)), error.getMessage());
        assertNull(error.getCause());
    }
}
