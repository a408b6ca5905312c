package confman;

import java.util.List;

/** An entry or a member of its value, at its place in the nested values. Layer 0 is the strongest. */
record Part(String key, List<String> path, Object value, boolean secret, int layer) {
    static Part of(Entry entry, boolean flat) {
        List<String> path = flat ? List.of(entry.key()) : entry.path();
        return new Part(entry.key(), path, entry.value(), entry.secret(), entry.layer());
    }

    String name(int depth) {
        return path.get(depth);
    }

    boolean endsAt(int depth) {
        return path.size() == depth + 1;
    }

    /** Returns a piece of the same entry. */
    Part piece(List<String> parent, String name, Object content) {
        return new Part(key, Keys.append(parent, name), content, secret, layer);
    }
}
