package confman;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/**
 * The entries of one revision.
 *
 * @param items the same as a node has sent them, for deltas and the cache
 * @param ancestors the order in which inherited entries win
 */
record Content(List<Entry> entries, List<Json> items, List<String> ancestors) {
    static final Content EMPTY = new Content(List.of(), List.of(), List.of());

    /** Returns this content with some items replaced, added or removed. */
    Content patch(List<Json> changed, List<String> removed, List<String> newAncestors) {
        Map<String, Json> byKey = new TreeMap<>();
        for (Json item : items) {
            byKey.put(item.string("key"), item);
        }
        for (Json item : changed) {
            byKey.put(item.string("key"), item);
        }
        removed.forEach(byKey::remove);
        List<Entry> patched = byKey.values().stream().map(item -> Entry.of(item, newAncestors)).toList();
        return new Content(patched, List.copyOf(byKey.values()), newAncestors);
    }

    /** Returns the sorted keys whose entries differ. */
    List<String> changedKeys(Content other) {
        return changedKeys(other, Entry::hasSameValue);
    }

    List<String> changedKeys(Content other, BiPredicate<Entry, Entry> areSame) {
        Map<String, Entry> changed = new TreeMap<>();
        entries.forEach(entry -> changed.put(entry.key(), entry));
        for (Entry entry : other.entries) {
            Entry before = changed.put(entry.key(), entry);
            if (before != null && areSame.test(before, entry)) {
                changed.remove(entry.key());
            }
        }
        return List.copyOf(changed.keySet());
    }
}
