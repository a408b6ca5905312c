package confman;

import confman.ConfmanException.Kind;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;

/**
 * The values of one revision. They are immutable, and {@link #toString} hides secrets.
 *
 * <p>The getters take keys like {@code pool.size} or {@code hosts[0]}, which also reach into JSON values. They accept
 * strings like {@code "8080"}. If a value has the wrong form, or is absent and has no fallback, they throw a {@link
 * ConfmanException} that names the key and never the value. A null counts as absent.
 */
public final class Values {
    /** A number with more zeros keeps its exponent, so that its text stays short. */
    private static final int PLAIN_SCALE_MAX = 100;

    private final List<Entry> entries;
    private final Map<String, Object> tree;
    private final Map<String, Object> maskedTree;

    Values(List<Entry> entries, boolean flat) {
        List<Part> all = entries.stream().map(entry -> Part.of(entry, flat)).toList();
        List<Part> parts = flat ? all : Layers.merge(all);
        this.entries = entries;
        this.tree = nest(parts, 0, false);
        this.maskedTree = Secrets.areAmong(entries) ? nest(parts, 0, true) : tree;
    }

    /**
     * Returns the merged and nested values, with their secrets in plain text. A value is null, a {@code String}, a
     * {@code Boolean}, a {@code Long}, a {@code BigInteger}, a {@code BigDecimal}, or an unmodifiable list or map.
     */
    public Map<String, Object> asMap() {
        return tree;
    }

    /** Returns all selected entries before their layers are merged, sorted by key. */
    public List<Entry> entries() {
        return entries;
    }

    /** Returns whether there is a value for this key. */
    public boolean has(String key) {
        return find(tree, key) != null;
    }

    /** Converts the text of a value, as in {@code get("db.url", URI::create)}. An exception refuses the value. */
    public <V> V get(String key, Function<String, V> conversion) {
        String text = getString(key);
        try {
            return conversion.apply(text);
        } catch (RuntimeException e) {
            // The message of the exception can quote the value.
            throw ConfmanException.misfit(key, "its conversion throws " + e.getClass().getName());
        }
    }

    /** Returns a string, or the text of a number or a boolean. */
    public String getString(String key) {
        return text(key, find(tree, key));
    }

    /** Like {@link #getString(String)}, with a fallback for an absent value. */
    public String getString(String key, String fallback) {
        return has(key) ? getString(key) : fallback;
    }

    /** Returns a whole number. */
    public int getInt(String key) {
        return convert(key, "an integer of 32 bits", text -> new BigDecimal(text).intValueExact());
    }

    /** Like {@link #getInt(String)}, with a fallback for an absent value. */
    public int getInt(String key, int fallback) {
        return has(key) ? getInt(key) : fallback;
    }

    /** Returns a whole number. */
    public long getLong(String key) {
        return convert(key, "an integer of 64 bits", text -> new BigDecimal(text).longValueExact());
    }

    /** Like {@link #getLong(String)}, with a fallback for an absent value. */
    public long getLong(String key, long fallback) {
        return has(key) ? getLong(key) : fallback;
    }

    /** Returns a finite number. */
    public double getDouble(String key) {
        return convert(key, "a number", Scalars::parseDouble);
    }

    /** Like {@link #getDouble(String)}, with a fallback for an absent value. */
    public double getDouble(String key, double fallback) {
        return has(key) ? getDouble(key) : fallback;
    }

    /** Returns a boolean. It accepts true, yes, on and 1, and their opposites, in any case. */
    public boolean getBoolean(String key) {
        return convert(key, "true or false", Scalars::parseBoolean);
    }

    /** Like {@link #getBoolean(String)}, with a fallback for an absent value. */
    public boolean getBoolean(String key, boolean fallback) {
        return has(key) ? getBoolean(key) : fallback;
    }

    /** Returns a duration like {@code 30s}, {@code 1h30m} or {@code PT30S}. It needs its unit. */
    public Duration getDuration(String key) {
        return convert(key, "a duration with its unit, like 30s", Scalars::parseDuration);
    }

    /** Like {@link #getDuration(String)}, with a fallback for an absent value. */
    public Duration getDuration(String key, Duration fallback) {
        return has(key) ? getDuration(key) : fallback;
    }

    /** Returns a JSON list, the values from {@code key[0]} on, or the parts of a string between its commas. */
    public List<String> getStrings(String key) {
        if (parseIfJson(find(tree, key)) instanceof List<?> list) {
            return list.stream().map(item -> text(key, item)).toList();
        }
        List<String> items = new ArrayList<>();
        for (int i = 0; has(key + "[" + i + "]"); i++) {
            items.add(getString(key + "[" + i + "]"));
        }
        return items.isEmpty() ? Scalars.parseList(getString(key)) : List.copyOf(items);
    }

    /** Like {@link #getStrings(String)}, with a fallback for an absent value. */
    public List<String> getStrings(String key, List<String> fallback) {
        return has(key) || has(key + "[0]") ? getStrings(key) : fallback;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Values values && tree.equals(values.tree) && maskedTree.equals(values.maskedTree);
    }

    @Override
    public int hashCode() {
        return maskedTree.hashCode();
    }

    @Override
    public String toString() {
        return maskedTree.toString();
    }

    private <V> V convert(String key, String expected, Function<String, V> conversion) {
        String text = getString(key).strip();
        try {
            return conversion.apply(text);
        } catch (RuntimeException e) {
            throw ConfmanException.misfit(key, "expected " + expected);
        }
    }

    /** {@code confman set} and an imported .env store a JSON list as a string. */
    private static Object parseIfJson(Object value) {
        try {
            return value instanceof String text ? Json.parse(text) : value;
        } catch (Json.InvalidException e) {
            return value;
        }
    }

    private static String text(String key, Object value) {
        if (value == null) {
            throw ConfmanException.misfit(key, "a value is missing");
        }
        if (value instanceof Map || value instanceof List) {
            throw ConfmanException.misfit(key, "expected a single value, found a list or a mapping");
        }
        if (value instanceof BigDecimal number && Math.abs(number.scale()) <= PLAIN_SCALE_MAX) {
            return number.toPlainString();
        }
        return value.toString();
    }

    private static Object find(Map<?, ?> mapping, String key) {
        Object found = mapping.get(key);
        // Names can contain dots and brackets, so each of these may end the first name.
        for (int end = key.length() - 1; found == null && end >= 0; end--) {
            if (key.charAt(end) == '.' || key.charAt(end) == '[') {
                found = descend(mapping.get(key.substring(0, end)), key.substring(end));
            }
        }
        return found;
    }

    private static Object descend(Object value, String rest) {
        if (value == null || rest.isEmpty()) {
            return value;
        }
        if (value instanceof Map<?, ?> mapping && rest.startsWith(".")) {
            return find(mapping, rest.substring(1));
        }
        Matcher index = IndexedLists.INDEX.matcher(rest);
        if (value instanceof List<?> list && index.lookingAt()) {
            int position = Integer.parseInt(index.group(1));
            return position < list.size() ? descend(list.get(position), rest.substring(index.end())) : null;
        }
        return null;
    }

    private static Map<String, Object> nest(List<Part> parts, int depth, boolean masks) {
        Map<String, List<Part>> groups = new LinkedHashMap<>();
        for (Part part : parts) {
            groups.computeIfAbsent(part.name(depth), name -> new ArrayList<>()).add(part);
        }
        Map<String, Object> mapping = new LinkedHashMap<>();
        groups.forEach((name, group) -> {
            group.sort(Comparator.comparingInt(part -> part.path().size()));
            Part outermost = group.get(0);
            if (!outermost.endsAt(depth)) {
                mapping.put(name, nest(group, depth + 1, masks));
            } else if (group.size() == 1) {
                mapping.put(name, masks && outermost.secret() ? Secrets.MASK : outermost.value());
            } else {
                throw conflict(outermost.key(), group.get(1).key());
            }
        });
        return Collections.unmodifiableMap(mapping);
    }

    private static ConfmanException conflict(String outer, String inner) {
        String problem = "the key \"" + outer + "\" has a value, so \"" + inner + "\" cannot be nested in it";
        return new ConfmanException(Kind.MISFIT, problem + ". Rename one, or use flat(true)", inner);
    }
}
