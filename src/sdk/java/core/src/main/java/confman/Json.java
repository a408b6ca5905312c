package confman;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A JSON object, and the conversion between JSON and unmodifiable maps and lists. */
final class Json {
    static final Json EMPTY = new Json(Map.of());

    /** Invalid syntax or an unexpected shape. It has no cause, because the error of a parser can quote a secret. */
    static final class InvalidException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    private final Map<?, ?> members;

    private Json(Map<?, ?> members) {
        this.members = members;
    }

    static Json of(Object value) {
        return new Json(cast(value, Map.class));
    }

    static Json parseObject(String text) {
        return of(parse(text));
    }

    boolean has(String name) {
        return members.get(name) != null;
    }

    boolean isTrue(String name) {
        return members.get(name) instanceof Boolean flag && flag;
    }

    long integer(String name) {
        return cast(members.get(name), Long.class);
    }

    String string(String name) {
        return cast(members.get(name), String.class);
    }

    String string(String name, String fallback) {
        return has(name) ? string(name) : fallback;
    }

    /** Returns an empty object if the member is absent. */
    Json object(String name) {
        return has(name) ? of(members.get(name)) : EMPTY;
    }

    List<Json> objects(String name) {
        return list(name).stream().map(Json::of).toList();
    }

    List<String> strings(String name) {
        return list(name).stream().map(item -> cast(item, String.class)).toList();
    }

    private List<?> list(String name) {
        return has(name) ? cast(members.get(name), List.class) : List.of();
    }

    private static <T> T cast(Object value, Class<T> type) {
        if (!type.isInstance(value)) {
            throw new InvalidException();
        }
        return type.cast(value);
    }

    static Object parse(String text) {
        List<Object> documents = parseAll(text);
        if (documents.size() != 1) {
            throw new InvalidException();
        }
        return documents.get(0);
    }

    /** Parses one or more documents that follow each other. */
    static List<Object> parseAll(String text) {
        try (var reader = new JsonReader(new StringReader(text))) {
            List<Object> documents = new ArrayList<>();
            do {
                reader.setStrictness(Strictness.STRICT);
                documents.add(read(reader));
                // Only a lenient reader looks beyond the first document.
                reader.setStrictness(Strictness.LENIENT);
            } while (reader.peek() != JsonToken.END_DOCUMENT);
            return documents;
        } catch (IOException | NumberFormatException e) {
            throw new InvalidException();
        }
    }

    private static Object read(JsonReader reader) throws IOException {
        return switch (reader.peek()) {
            case BEGIN_OBJECT -> readObject(reader);
            case BEGIN_ARRAY -> readArray(reader);
            case STRING -> reader.nextString();
            case NUMBER -> number(reader.nextString());
            case BOOLEAN -> reader.nextBoolean();
            default -> {
                reader.nextNull();
                yield null;
            }
        };
    }

    private static Map<String, Object> readObject(JsonReader reader) throws IOException {
        Map<String, Object> object = new LinkedHashMap<>();
        reader.beginObject();
        while (reader.hasNext()) {
            object.put(reader.nextName(), read(reader));
        }
        reader.endObject();
        return Collections.unmodifiableMap(object);
    }

    private static List<Object> readArray(JsonReader reader) throws IOException {
        List<Object> items = new ArrayList<>();
        reader.beginArray();
        while (reader.hasNext()) {
            items.add(read(reader));
        }
        reader.endArray();
        return Collections.unmodifiableList(items);
    }

    private static Number number(String text) {
        var decimal = new BigDecimal(text);
        if (decimal.scale() != 0) {
            return decimal;
        }
        BigInteger integer = decimal.toBigInteger();
        return integer.bitLength() < Long.SIZE ? Long.valueOf(integer.longValue()) : integer;
    }

    static String format(Object value) {
        var text = new StringWriter();
        try {
            write(new JsonWriter(text), value);
        } catch (IOException e) {
            throw new AssertionError("a StringWriter does not fail", e);
        }
        return text.toString();
    }

    // A switch on types is linked at run time, which would slow down the start.
    @SuppressWarnings("IfChainToSwitch")
    private static void write(JsonWriter writer, Object value) throws IOException {
        if (value == null) {
            writer.nullValue();
        } else if (value instanceof String text) {
            writer.value(text);
        } else if (value instanceof Number number) {
            writer.value(number);
        } else if (value instanceof Boolean flag) {
            writer.value(flag);
        } else if (value instanceof Json object) {
            write(writer, object.members);
        } else if (value instanceof Map<?, ?> map) {
            writer.beginObject();
            for (var member : map.entrySet()) {
                write(writer.name(member.getKey().toString()), member.getValue());
            }
            writer.endObject();
        } else if (value instanceof Collection<?> items) {
            writer.beginArray();
            for (Object item : items) {
                write(writer, item);
            }
            writer.endArray();
        } else {
            throw new IllegalArgumentException(value.getClass().getName() + " is not a JSON value: use a string");
        }
    }
}
