package confman.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What the name of a property means to Spring Boot. */
final class Names {
    private static final Pattern VARIABLE = Pattern.compile("[A-Z][A-Z0-9_]*");
    private static final Pattern VARIABLE_INDEX = Pattern.compile("_([0-9]+)(?=_|$)");
    private static final Pattern SELECTS_SOURCES =
            Pattern.compile("spring\\.(profiles|config\\.(import|activate))([.\\[].*)?");

    private Names() {}

    /** Whether it is spelled like {@code POOL_SIZE}. */
    static boolean isVariable(String name) {
        return VARIABLE.matcher(name).matches();
    }

    /** Whether Boot needs it while it loads config data, which is before the namespace is read. */
    static boolean selectsSources(String name) {
        return SELECTS_SOURCES.matcher(uniform(name)).matches();
    }

    /** The form in which Boot compares names: outside brackets, it ignores case, hyphens and underscores. */
    static String uniform(String name) {
        String dotted = isVariable(name) ? VARIABLE_INDEX.matcher(name).replaceAll("[$1]").replace('_', '.') : name;
        StringBuilder uniform = new StringBuilder();
        boolean isBracketed = false;
        for (int at = 0; at < dotted.length(); at++) {
            char character = dotted.charAt(at);
            isBracketed = character == '[' || (isBracketed && character != ']');
            if (isBracketed) {
                uniform.append(character);
            } else if (character != '-' && character != '_') {
                uniform.append(Character.toLowerCase(character));
            }
        }
        return uniform.toString();
    }

    /** Only the letters and digits. All spellings agree in it, also {@code DB_MAX_AGE} and {@code db.maxAge}. */
    static String loose(String name) {
        StringBuilder loose = new StringBuilder();
        name.codePoints()
                .filter(Character::isLetterOrDigit)
                .map(Character::toLowerCase)
                .forEach(loose::appendCodePoint);
        return loose.toString();
    }

    /** Whether a name can be the prefix, or below it. It errs towards true. */
    static boolean isWithin(String name, String prefix) {
        return loose(name).startsWith(loose(prefix));
    }

    /** Whether a name, or one above it, is among these loose names. The binder looks up only the name of a map. */
    static boolean isAtOrBelow(String name, Set<String> looseNames) {
        String uniform = uniform(name);
        return Stream.of(List.of(name), outer(uniform, '.'), outer(uniform, '['))
                .flatMap(List::stream)
                .anyMatch(start -> looseNames.contains(loose(start)));
    }

    /** Matches the uniform names at or below a pattern, in which a star stands for any text. */
    static Pattern pattern(String pattern) {
        Stream<String> parts = Stream.of(pattern.split("\\*", -1)).map(Names::uniform).map(Pattern::quote);
        return Pattern.compile(parts.collect(Collectors.joining(".*")) + "([.\\[].*)?", Pattern.DOTALL);
    }

    /** The starts of a name that the separator follows: a dot for its mappings, or a bracket for its lists. */
    static List<String> outer(String name, char separator) {
        List<String> starts = new ArrayList<>();
        for (int at = name.indexOf(separator); at >= 0; at = name.indexOf(separator, at + 1)) {
            starts.add(name.substring(0, at));
        }
        return starts;
    }
}
