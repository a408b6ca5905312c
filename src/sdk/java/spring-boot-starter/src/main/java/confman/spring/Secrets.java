package confman.spring;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.util.StringUtils;

/**
 * Recognizes secrets by name, because a bean can convert them, and by text, because it can copy them. A bean can also
 * keep one after it has changed, so those of the start and the latest ones are remembered.
 */
final class Secrets {
    private static final String API_KEY = Names.loose("confman.key");
    private static final String MASK = "******";

    /** How many replaced secrets are remembered. */
    private static final int REPLACED_MAX = 1000;

    /** A shorter secret is a part of too many texts, so it counts only as a whole word. */
    private static final int PART_CHARS_MIN = 4;

    private final Set<Secret> first = new HashSet<>();
    private final Set<Secret> latest = new LinkedHashSet<>();
    private volatile Set<String> names = Set.of();
    private volatile List<Pattern> longestFirst = List.of();

    private record Secret(String looseName, String text) {}

    synchronized void add(Revision revision) {
        Set<Secret> found = find(revision);
        if (first.isEmpty()) {
            first.addAll(found);
        }
        latest.removeAll(found);
        latest.addAll(found);
        while (latest.size() > found.size() + REPLACED_MAX) {
            latest.remove(latest.iterator().next());
        }

        Set<Secret> all = new HashSet<>(first);
        all.addAll(latest);
        names = all.stream().map(Secret::looseName).collect(Collectors.toSet());
        longestFirst = all.stream()
                .map(Secret::text)
                .filter(StringUtils::hasText)
                .flatMap(Secrets::withItems)
                .distinct()
                .sorted(Comparator.comparingInt(String::length).reversed())
                .map(Secrets::patternOf)
                .toList();
    }

    boolean isSecret(String name, Object value) {
        // One secret can be converted to a list or an object.
        List<String> paths = new ArrayList<>(List.of(name));
        paths.addAll(Names.outer(name, '.'));
        paths.addAll(Names.outer(name, '['));
        String text = String.valueOf(value);
        return paths.stream().map(Names::loose).anyMatch(names::contains) || !mask(text).equals(text);
    }

    String mask(String text) {
        String masked = text;
        for (Pattern secret : longestFirst) {
            masked = secret.matcher(masked).replaceAll(MASK);
        }
        return masked;
    }

    String maskedTrace(Throwable failure) {
        StringWriter trace = new StringWriter();
        failure.printStackTrace(new PrintWriter(trace));
        return mask(trace.toString());
    }

    /** Spring divides a text at its commas to bind a list, and an error then quotes the items. */
    private static Stream<String> withItems(String secret) {
        Stream<String> items = Stream.of(StringUtils.tokenizeToStringArray(secret, ","));
        return Stream.concat(Stream.of(secret.strip()), items.filter(item -> item.length() >= PART_CHARS_MIN));
    }

    /** The secret entries and the API key, and all properties whose placeholders use them. */
    private static Set<Secret> find(Revision revision) {
        Set<String> roots = new HashSet<>(Set.of(API_KEY));
        revision.imported().all()
                .filter(property -> property.source().isSecret())
                .forEach(property -> roots.add(Names.loose(property.name())));
        return revision.properties().stream()
                .filter(property -> property.inputs().stream().map(Names::loose).anyMatch(roots::contains))
                .map(property -> new Secret(Names.loose(property.name()), property.text()))
                .collect(Collectors.toSet());
    }

    private static Pattern patternOf(String secret) {
        String quoted = Pattern.quote(secret);
        return Pattern.compile(secret.length() < PART_CHARS_MIN ? "(?<!\\w)" + quoted + "(?!\\w)" : quoted);
    }
}
