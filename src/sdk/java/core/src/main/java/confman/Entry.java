package confman;

import java.util.List;

/** An entry as the cluster stores it. It is immutable, and {@link #toString} hides a secret. */
public final class Entry {
    private final String key;
    private final List<String> path;
    private final String type;
    private final String text;
    private final boolean secret;
    private final int layer;

    Entry(List<String> path, String type, String text, boolean secret, int layer) {
        this.key = String.join(".", path);
        this.path = List.copyOf(path);
        this.type = type;
        this.text = text;
        this.secret = secret;
        this.layer = layer;
    }

    /** Reads an item of a response. Ancestors whose order is unknown are one layer. */
    static Entry of(Json item, List<String> ancestors) {
        int layer = 0;
        if (item.has("from")) {
            int index = ancestors.indexOf(item.string("from"));
            layer = 1 + (index < 0 ? ancestors.size() : index);
        }
        List<String> path = Keys.divide(item.string("key"), item.object("labels").string("nested.joined", null));
        return new Entry(path, item.string("type"), item.string("value"), item.isTrue("secret"), layer);
    }

    /** Returns the whole key, like {@code pool.size}. */
    public String key() {
        return key;
    }

    /** Returns the names that the key is nested by. It obeys {@code nested.joined}; {@code hosts[0]} is one name. */
    public List<String> path() {
        return path;
    }

    /** Returns the stored type, like {@code string} or {@code json}. */
    public String type() {
        return type;
    }

    /** Returns the value as it is stored. */
    public String text() {
        return text;
    }

    /** Returns the value, with the types of {@link Values#asMap}. */
    public Object value() {
        try {
            return switch (type) {
                case "number", "boolean", "json" -> Json.parse(text);
                default -> text;
            };
        } catch (Json.InvalidException e) {
            throw ConfmanException.misfit(key, "Java cannot represent its value");
        }
    }

    /** Returns whether the value is a secret, or has one from a reference. */
    public boolean secret() {
        return secret;
    }

    /** Returns 0 for an entry of the namespace itself, and a greater number for a weaker ancestor. */
    public int layer() {
        return layer;
    }

    boolean hasSameValue(Entry other) {
        return path.equals(other.path) && type.equals(other.type) && text.equals(other.text) && secret == other.secret;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Entry entry && hasSameValue(entry) && layer == entry.layer;
    }

    @Override
    public int hashCode() {
        return key.hashCode();
    }

    @Override
    public String toString() {
        return key + "=" + (secret ? Secrets.MASK : text);
    }
}
