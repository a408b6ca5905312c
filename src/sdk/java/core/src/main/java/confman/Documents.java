package confman;

import confman.ConfmanException.Kind;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Makes entries without a cluster: from a map, or from the file in {@code CONFMAN_FILE}. */
final class Documents {
    private Documents() {}

    /** Returns the entries of a map. Its outermost names are keys, so dots divide them. */
    static List<Entry> entries(Map<?, ?> values, boolean flat) {
        List<Entry> entries = new ArrayList<>();
        values.forEach((key, value) -> collect(Keys.divide(key.toString()), value, flat, entries));
        return entries;
    }

    /** Reads the lines of {@code confman export}, or one JSON object. */
    static List<Entry> read(Path file, Selection selection, boolean flat) {
        List<Entry> entries;
        try {
            List<Object> documents = Json.parseAll(TextFiles.read(file));
            if (documents.stream().allMatch(Documents::isExportedEntry)) {
                entries = exported(documents, selection.namespace(), file);
            } else if (documents.size() == 1 && documents.get(0) instanceof Map<?, ?> values) {
                entries = entries(values, flat);
            } else {
                throw new Json.InvalidException();
            }
        } catch (Json.InvalidException e) {
            String expected = "expected the JSON of `confman render --format json` or `confman export`";
            throw new ConfmanException(Kind.INVALID, "cannot read CONFMAN_FILE " + file + ": " + expected);
        }
        return entries.stream().filter(entry -> entry.key().startsWith(selection.prefix())).toList();
    }

    private static void collect(List<String> path, Object value, boolean flat, List<Entry> entries) {
        if (!flat && value instanceof Map<?, ?> members && !members.isEmpty()) {
            members.forEach((name, member) -> collect(Keys.append(path, name.toString()), member, false, entries));
        } else if (value instanceof String text) {
            entries.add(new Entry(path, "string", text, false, 0));
        } else {
            entries.add(new Entry(path, "json", Json.format(value), false, 0));
        }
    }

    private static boolean isExportedEntry(Object document) {
        return document instanceof Map<?, ?> members
                && Stream.of("namespace", "key", "type", "value").allMatch(name -> members.get(name) instanceof String);
    }

    private static List<Entry> exported(List<Object> documents, String namespace, Path file) {
        List<Entry> entries = new ArrayList<>();
        Set<String> others = new TreeSet<>();
        for (Object document : documents) {
            Json item = Json.of(document);
            if (item.string("namespace").equals(namespace)) {
                entries.add(Entry.of(item, List.of()));
            } else {
                others.add(item.string("namespace"));
            }
        }
        if (entries.isEmpty()) {
            String found = file + " has only " + String.join(", ", others);
            throw new ConfmanException(Kind.NOT_FOUND, "namespace not found: " + namespace + ": " + found);
        }
        return entries;
    }
}
