package confman;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Merges own and inherited entries: mappings merge, and all else is replaced whole. See "Layers" in the manual. */
final class Layers {
    /** Weaker than any layer. */
    private static final int NONE = Integer.MAX_VALUE;

    /** What all layers have at one name of a mapping. */
    private static final class Member {
        final List<Part> objects = new ArrayList<>();
        /** Values that cannot merge: scalars and JSON lists. */
        final List<Part> wholes = new ArrayList<>();
        /** Parts with longer paths. */
        final List<Part> nested = new ArrayList<>();
        /** Parts of a list that is stored as {@code hosts[0]}. */
        final List<Part> items = new ArrayList<>();
    }

    private Layers() {}

    /** Returns the parts that make the value. */
    static List<Part> merge(List<Part> parts) {
        return mergeMapping(parts, 0, "");
    }

    private static List<Part> mergeMapping(List<Part> parts, int depth, String outerList) {
        if (isOneLayer(parts)) {
            return parts;
        }
        List<Part> merged = new ArrayList<>();
        group(splitOverriddenLists(parts, depth), depth, outerList)
                .forEach((name, member) -> merged.addAll(mergeMember(name, member, depth)));
        return merged;
    }

    /** Takes a JSON list apart if stronger layers override or append single items. */
    private static List<Part> splitOverriddenLists(List<Part> parts, int depth) {
        record Item(int index, int layer) {}
        Map<String, List<Item>> itemsByList = new HashMap<>();
        for (Part part : parts) {
            for (IndexedLists.Index index : IndexedLists.indexes(part.name(depth))) {
                List<Item> items = itemsByList.computeIfAbsent(index.list(), list -> new ArrayList<>());
                items.add(new Item(index.position(), part.layer()));
            }
        }
        List<Part> result = new ArrayList<>();
        for (Part part : parts) {
            String name = part.name(depth);
            int first = itemsByList.getOrDefault(name, List.of()).stream()
                    .filter(item -> item.layer() < part.layer())
                    .mapToInt(Item::index)
                    .min()
                    .orElse(0);
            if (first > 0 && part.endsAt(depth) && part.value() instanceof List<?> list && first <= list.size()) {
                for (int i = 0; i < list.size(); i++) {
                    result.add(part.piece(part.path().subList(0, depth), name + "[" + i + "]", list.get(i)));
                }
                // Its items replace it, and then become a list again.
                result.add(new Part(part.key(), part.path(), list, part.secret(), NONE));
            } else {
                result.add(part);
            }
        }
        return result;
    }

    private static Map<String, Member> group(List<Part> parts, int depth, String outerList) {
        Set<String> lists = new HashSet<>();
        for (Part part : parts) {
            int end = part.name(depth).indexOf("[0]");
            if (end > outerList.length()) {
                lists.add(part.name(depth).substring(0, end));
            }
        }
        Map<String, Member> members = new LinkedHashMap<>();
        for (Part part : parts) {
            Optional<String> list = IndexedLists.indexes(part.name(depth)).stream()
                    .map(IndexedLists.Index::list)
                    .filter(lists::contains)
                    .findFirst();
            Member member = members.computeIfAbsent(list.orElse(part.name(depth)), name -> new Member());
            if (list.isPresent()) {
                member.items.add(part);
            } else if (!part.endsAt(depth)) {
                member.nested.add(part);
            } else if (part.value() instanceof Map) {
                member.objects.add(part);
            } else {
                member.wholes.add(part);
            }
        }
        return members;
    }

    private static List<Part> mergeMember(String name, Member member, int depth) {
        List<Part> firstItems = filter(member.items, part -> part.name(depth).startsWith(name + "[0]"));
        // Mappings merge down to the first layer that has something else.
        int end = strongest(concat(member.wholes, firstItems));
        int top = Math.min(end, strongest(concat(member.objects, member.nested)));
        List<Part> merged = new ArrayList<>(upTo(top, member.wholes));

        // A layer without the first item changes single items.
        List<Part> items = mergeMapping(upTo(top, member.items), depth, name);
        List<Part> replaced = filter(member.wholes, part -> part.layer() > top && part.value() instanceof List);
        merged.addAll(items.isEmpty() || replaced.isEmpty() ? items : IndexedLists.join(items, replaced.get(0)));

        merged.addAll(mergeObjects(upTo(end, member.objects), upTo(end, member.nested), depth));
        return merged;
    }

    private static List<Part> mergeObjects(List<Part> objects, List<Part> nested, int depth) {
        List<Part> all = concat(objects, nested);
        if (isOneLayer(all)) {
            return all;
        }
        List<Part> inner = new ArrayList<>(nested);
        for (Part object : objects) {
            // Within one layer, the entry with the longer key wins.
            Set<List<String>> taken = nested.stream()
                    .filter(part -> part.layer() == object.layer())
                    .map(Part::path)
                    .collect(Collectors.toSet());
            for (var member : ((Map<?, ?>) object.value()).entrySet()) {
                Part piece = object.piece(object.path(), (String) member.getKey(), member.getValue());
                if (!taken.contains(piece.path())) {
                    inner.add(piece);
                }
            }
        }
        return inner.isEmpty() ? objects.subList(0, 1) : mergeMapping(inner, depth + 1, "");
    }

    private static boolean isOneLayer(List<Part> parts) {
        return parts.stream().allMatch(part -> part.layer() == parts.get(0).layer());
    }

    private static int strongest(List<Part> parts) {
        return parts.stream().mapToInt(Part::layer).min().orElse(NONE);
    }

    private static List<Part> upTo(int layer, List<Part> parts) {
        return filter(parts, part -> part.layer() <= layer);
    }

    private static List<Part> filter(List<Part> parts, Predicate<Part> condition) {
        return parts.stream().filter(condition).toList();
    }

    private static List<Part> concat(List<Part> first, List<Part> second) {
        return Stream.concat(first.stream(), second.stream()).toList();
    }
}
