package confman;

import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The keys that an application reads only at its start. */
final class RestartKeys {
    static final RestartKeys NONE = new RestartKeys(List.of());

    private final List<String> patterns;
    private final List<Pattern> expressions;
    /** What the application has started with. */
    private Content first;

    RestartKeys(List<String> patterns) {
        this.patterns = patterns;
        this.expressions = patterns.stream().map(RestartKeys::compile).toList();
    }

    /** Returns the sorted keys that have other values than in the first call. */
    List<String> changed(Content content) {
        if (patterns.isEmpty()) {
            return List.of();
        }
        Content now = new Content(content.entries().stream().filter(this::covers).toList(), List.of(), List.of());
        if (first == null) {
            first = now;
        }
        return first.changedKeys(
                now, (one, other) -> one.type().equals(other.type()) && one.text().equals(other.text()));
    }

    /** Returns whether a pattern names the entry, a key above it, or a member of its document. */
    private boolean covers(Entry entry) {
        String key = entry.key();
        boolean isDocument = entry.type().equals("json") || entry.type().equals("yaml");
        if (isDocument && patterns.stream().anyMatch(it -> it.startsWith(key + ".") || it.startsWith(key + "["))) {
            return true;
        }
        return expressions.stream().anyMatch(expression -> expression.matcher(key).matches());
    }

    private static Pattern compile(String pattern) {
        String name = Arrays.stream(pattern.split("\\*", -1)).map(Pattern::quote).collect(Collectors.joining(".*"));
        return Pattern.compile(name + "([.\\[].*)?", Pattern.DOTALL);
    }
}
