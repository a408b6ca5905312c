package confman;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Map;

/** Lends the JSON of the core to the adapter, which then needs no other jar. */
public final class JsonLines {
    private JsonLines() {}

    public static Map<?, ?> parse(String line) {
        return (Map<?, ?>) Json.parse(line);
    }

    public static void print(Map<String, ?> object) {
        System.out.writeBytes((Json.format(object) + "\n").getBytes(UTF_8));
        System.out.flush();
    }
}
