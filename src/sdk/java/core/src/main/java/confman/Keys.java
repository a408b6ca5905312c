package confman;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Divides keys into paths, like {@code --nested}. */
final class Keys {
    private Keys() {}

    static List<String> divide(String key) {
        return divide(key, null);
    }

    /** Divides at all dots except those that the label lists, or by the default rule if the label is null. */
    static List<String> divide(String key, String label) {
        List<String> path = new ArrayList<>();
        int start = 0;
        int number = 0;
        for (int dot = key.indexOf('.'); dot >= 0; dot = key.indexOf('.', dot + 1)) {
            number++;
            boolean divides = label == null ? dividesByDefault(key, start, dot) : !lists(label, number);
            if (divides) {
                path.add(key.substring(start, dot));
                start = dot + 1;
            }
        }
        path.add(key.substring(start));
        return path;
    }

    static List<String> append(List<String> path, String name) {
        List<String> longer = new ArrayList<>(path);
        longer.add(name);
        return longer;
    }

    private static boolean dividesByDefault(String key, int start, int dot) {
        boolean isInBrackets = key.lastIndexOf('[', dot) > key.lastIndexOf(']', dot) && key.indexOf(']', dot) >= 0;
        return start < dot && dot + 1 < key.length() && !isInBrackets;
    }

    private static boolean lists(String label, int number) {
        return Stream.of(label.split(",")).anyMatch(item -> item.strip().matches("\\+?0*" + number));
    }
}
