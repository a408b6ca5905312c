package confman.spring;

import confman.ConfmanException;
import confman.Entry;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.constructor.SafeConstructor;
import org.yaml.snakeyaml.nodes.Tag;

/** Turns entries into properties: {@code db} with <code>{"hosts":["a"]}</code> becomes {@code db.hosts[0]}. */
final class Flattener {
    // The aliases of a short YAML text can form a cycle, or expand to billions of nodes.
    private static final int DEPTH_MAX = 128;
    private static final int NAME_CHARS_MAX = 16 << 20;

    private final List<Property> properties = new ArrayList<>();
    private long nameChars;

    private Flattener() {}

    static List<Property> flatten(String namespace, List<Entry> entries) {
        Flattener flattener = new Flattener();
        for (Entry entry : entries) {
            Property.Source source = new Property.Source(namespace, entry.key(), entry.layer(), entry.secret());
            if (entry.type().equals("yaml")) {
                documents(entry).forEach(document -> flattener.add(entry.key(), document, source, 0));
            } else {
                flattener.add(entry.key(), entry.value(), source, 0);
            }
        }
        return flattener.properties;
    }

    private void add(String name, Object value, Property.Source source, int depth) {
        nameChars += name.length();
        if (depth > DEPTH_MAX || nameChars > NAME_CHARS_MAX) {
            throw ConfmanException.misfit(source.key(), "it has too many levels or properties");
        }
        if (value instanceof Map<?, ?> members) {
            members.forEach((member, inner) -> {
                String separator = String.valueOf(member).startsWith("[") ? "" : ".";
                add(name + separator + member, inner, source, depth + 1);
            });
        } else if (value instanceof Collection<?> items) {
            int index = 0;
            for (Object item : items) {
                add(name + "[" + index++ + "]", item, source, depth + 1);
            }
            if (items.isEmpty()) {
                properties.add(new Property(name, "", source));
            }
        } else {
            properties.add(new Property(name, scalar(value), source));
        }
    }

    private static Object scalar(Object value) {
        if (value instanceof Long number && number.longValue() == number.intValue()) {
            return number.intValue();
        }
        // Spring would silently cut the number 1.5 to an int. It refuses the text.
        return value instanceof BigDecimal ? value.toString() : value;
    }

    private static List<Object> documents(Entry entry) {
        List<Object> documents = new ArrayList<>();
        try {
            new Yaml(new YamlScalars()).loadAll(entry.text()).forEach(documents::add);
        } catch (RuntimeException quotesTheText) {
            throw ConfmanException.misfit(entry.key(), "SnakeYAML cannot read it");
        }
        documents.removeIf(Objects::isNull);
        return documents;
    }

    /** Keeps dates, fractions and Base64 as they are written. */
    private static final class YamlScalars extends SafeConstructor {
        YamlScalars() {
            super(new LoaderOptions());
            for (Tag tag : List.of(Tag.TIMESTAMP, Tag.FLOAT, Tag.BINARY)) {
                yamlConstructors.put(tag, new ConstructYamlStr());
            }
        }
    }
}
