package confman.spring;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Merges properties as a node does for Spring's own client: mappings merge, and all else is replaced whole. */
final class Layers {
    private final Map<String, Property> merged = new LinkedHashMap<>();

    /** The uniform names by their loose forms. An underscore of a variable can stand for a dot or for a hyphen. */
    private final Map<String, String> spellings = new HashMap<>();

    /** The lists of any layer. Brackets without a 0, as in {@code pages[404]}, are only names. */
    private final Set<String> allLists = new HashSet<>();

    // What the stronger layers have, by uniform names.
    private final Map<String, Property> values = new HashMap<>();
    private final Set<String> lists = new HashSet<>();
    private final Set<String> mappings = new HashSet<>();

    private Layers() {}

    /** Takes the namespaces of one import, the strongest first. All own entries beat all inherited ones. */
    static List<Property> merge(List<List<Property>> namespaces) {
        Layers layers = new Layers();
        List<Collection<Property>> own = new ArrayList<>();
        List<Collection<Property>> inherited = new ArrayList<>();
        for (List<Property> namespace : namespaces) {
            Map<Integer, Map<String, Property>> byLayer = new TreeMap<>();
            for (Property property : namespace) {
                layers.noteName(property.name());
                // Entries are sorted by key, so db.url replaces a member of db.
                byLayer.computeIfAbsent(property.source().layer(), layer -> new LinkedHashMap<>())
                        .put(property.name(), property);
            }
            byLayer.forEach((layer, properties) -> (layer == 0 ? own : inherited).add(properties.values()));
        }
        own.forEach(layers::addWeaker);
        inherited.forEach(layers::addWeaker);
        return List.copyOf(layers.merged.values());
    }

    private void noteName(String name) {
        String path = Names.uniform(name);
        listBegunBy(path).ifPresent(allLists::add);
        if (!Names.isVariable(name)) {
            spellings.put(Names.loose(path), path);
            Names.outer(path, '[').forEach(list -> spellings.put(Names.loose(list), list));
        }
    }

    private String pathOf(Property property) {
        String path = Names.uniform(property.name());
        return Names.isVariable(property.name()) ? spellings.getOrDefault(Names.loose(path), path) : path;
    }

    private void addWeaker(Collection<Property> layer) {
        Map<String, Property> remaining = new HashMap<>();
        for (Property property : layer) {
            String path = pathOf(property);
            Property stronger = values.get(path);
            if (isReplaced(property, path)) {
                continue;
            }
            if (stronger == null) {
                merged.put(property.name(), property);
                remaining.put(path, property);
            } else {
                // A placeholder may use the weaker spelling.
                merged.putIfAbsent(property.name(), new Property(property.name(), stronger.value(), stronger.source()));
            }
        }
        values.putAll(remaining);
        for (String path : remaining.keySet()) {
            mappings.addAll(Names.outer(path, '.'));
            // A layer without the first item changes single items.
            listBegunBy(path).ifPresent(lists::add);
        }
    }

    private static Optional<String> listBegunBy(String path) {
        int firstItem = path.indexOf("[0]");
        return firstItem < 0 ? Optional.empty() : Optional.of(path.substring(0, firstItem));
    }

    private boolean isReplaced(Property property, String path) {
        boolean isInherited = property.source().layer() > 0;
        for (String mapping : Names.outer(path, '.')) {
            boolean isNull = values.containsKey(mapping) && values.get(mapping).value() == null;
            if (lists.contains(mapping) || (isInherited && isNull)) {
                return true;
            }
        }
        for (String list : Names.outer(path, '[')) {
            boolean isTaken = lists.contains(list) || values.containsKey(list) || mappings.contains(list);
            if (isTaken && allLists.contains(list)) {
                return true;
            }
        }
        return lists.contains(path) || (property.value() == null && mappings.contains(path));
    }
}
