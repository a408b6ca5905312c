package confman;

import static java.nio.charset.StandardCharsets.UTF_8;

import confman.ConfmanException.Kind;
import java.net.URLEncoder;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;

/** Which entries a view has. */
record Selection(String namespace, String prefix, boolean own, boolean resolve) {
    /** These segments would lead to another route. */
    private static final Set<String> RESERVED = Set.of("", "-", ".", "..");

    Selection {
        if (!Collections.disjoint(RESERVED, List.of(namespace.split("/", -1)))) {
            String message = "invalid namespace \"" + namespace + "\": expected one like shop/prod";
            throw new ConfmanException(Kind.INVALID, message);
        }
    }

    /** Returns the path and the query of a request for these entries. */
    String target(String route, Map<String, String> parameters) {
        Map<String, String> query = new TreeMap<>(parameters);
        query.putIfAbsent("prefix", prefix);
        query.put("required", "true");
        if (!own) {
            query.put("effective", "true");
        }
        if (resolve) {
            query.put("resolve", "true");
        }
        var pairs = new StringJoiner("&");
        query.forEach((name, value) -> pairs.add(name + "=" + encode(value)));
        return "/api/v1/" + route + "/" + encode(namespace).replace("%2F", "/") + "/-?" + pairs;
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
