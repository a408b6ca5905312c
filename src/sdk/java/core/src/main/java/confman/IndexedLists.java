package confman;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Lists that are stored item by item, with names like {@code hosts[0]}. */
final class IndexedLists {
    static final Pattern INDEX = Pattern.compile("\\[([0-9]{1,9})]");
    /** Stands for leaves that make no value. Null is a value. */
    private static final Object GAP = new Object();

    /** An index in a name, with the text before it. */
    record Index(String list, int position) {}

    /** A value, with the names and positions that lead to it. */
    private record Leaf(List<Object> steps, Object value) {}

    private IndexedLists() {}

    static List<Index> indexes(String name) {
        return INDEX.matcher(name)
                .results()
                .map(found -> new Index(name.substring(0, found.start()), Integer.parseInt(found.group(1))))
                .toList();
    }

    /** Makes a list of the items that replace a JSON list. If they have a gap, they stay as they are. */
    static List<Part> join(List<Part> items, Part replaced) {
        List<Leaf> leaves = items.stream().map(item -> new Leaf(steps(item), item.value())).toList();
        Object value = assemble(leaves, steps(replaced).size());
        if (value == GAP) {
            return items;
        }
        boolean secret = items.stream().anyMatch(Part::secret);
        return List.of(new Part(replaced.key(), replaced.path(), value, secret, replaced.layer()));
    }

    private static List<Object> steps(Part part) {
        List<Object> steps = new ArrayList<>();
        for (String name : part.path()) {
            List<Index> indexes = indexes(name);
            String bareName = INDEX.matcher(name).replaceAll("");
            if (!indexes.isEmpty() && indexes.get(0).list().equals(bareName)) {
                steps.add(bareName);
                indexes.forEach(index -> steps.add(index.position()));
            } else {
                steps.add(name);
            }
        }
        return steps;
    }

    private static Object assemble(List<Leaf> leaves, int depth) {
        Map<Object, List<Leaf>> groups = new LinkedHashMap<>();
        for (Leaf leaf : leaves) {
            if (leaf.steps().size() <= depth) {
                return leaves.size() == 1 ? leaf.value() : GAP;
            }
            groups.computeIfAbsent(leaf.steps().get(depth), step -> new ArrayList<>()).add(leaf);
        }
        Map<Object, Object> members = new LinkedHashMap<>();
        groups.forEach((step, group) -> members.put(step, assemble(group, depth + 1)));
        if (members.keySet().stream().allMatch(String.class::isInstance)) {
            return members.containsValue(GAP) ? GAP : Collections.unmodifiableMap(members);
        }
        List<Object> list = new ArrayList<>();
        for (int i = 0; i < members.size(); i++) {
            list.add(members.getOrDefault(i, GAP));
        }
        return list.contains(GAP) ? GAP : Collections.unmodifiableList(list);
    }
}
