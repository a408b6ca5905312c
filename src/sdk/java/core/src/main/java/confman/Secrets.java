package confman;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/** Keeps secrets out of texts that the application has written. */
final class Secrets {
    static final String MASK = "(secret)";

    private Secrets() {}

    static boolean areAmong(List<Entry> entries) {
        return entries.stream().anyMatch(Entry::secret);
    }

    /** Replaces each secret, and each string within a secret JSON value. */
    static String mask(String text, List<Entry> entries) {
        List<String> secrets = new ArrayList<>();
        for (Entry entry : entries) {
            if (entry.secret()) {
                collect(entry.text(), secrets);
                collect(entry.value(), secrets);
            }
        }
        // A secret can contain a shorter one.
        secrets.sort(Comparator.comparingInt(String::length).reversed());
        String masked = text;
        for (String secret : new LinkedHashSet<>(secrets)) {
            masked = masked.replace(secret, MASK);
        }
        return masked;
    }

    private static void collect(Object value, List<String> secrets) {
        if (value instanceof Map<?, ?> map) {
            collect(map.values(), secrets);
        } else if (value instanceof Collection<?> items) {
            items.forEach(item -> collect(item, secrets));
        } else if (value instanceof String text && !text.isBlank()) {
            secrets.add(text.strip());
        }
    }
}
