package confman;

import confman.ConfmanException.Kind;
import confman.Status.Source;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** What the responses of a node mean, for the two ways to read: the poll and the list. */
record Protocol(Selection selection) {
    private static final String PROBLEM_BASE = "https://confman/errors/";
    private static final Set<Integer> TRANSIENT_STATUSES = Set.of(408, 409, 410, 429);
    /** The format level of version 0.6.0. A cluster below it ignores or refuses parts of a report. */
    private static final int LEVEL_MIN = 6;

    private static final String TOO_OLD =
            "the node is too old: upgrade the cluster to 0.6.0 or newer, and finish the upgrade";

    /** Returns the update in the response to a poll. A delta applies to {@code base}. */
    Update polled(Address node, Response response, Content base) {
        Json body = response.body();
        if (response.status() != 200 && !body.has("tag")) {
            throw failure(node, response);
        }
        ConfmanException problem = problem(node, response);
        if (response.status() == 200 && response.number("X-Confman-Report-Level") < LEVEL_MIN) {
            throw node.error(Kind.UNSUPPORTED, TOO_OLD);
        }
        String revision = revision(response);
        List<String> ancestors = body.strings("ancestors");
        Content before = body.has("removed") ? base : Content.EMPTY;
        Content content = before.patch(body.objects("items"), body.strings("removed"), ancestors);
        Update published = null;
        if (body.has("publishedTag")) {
            Content beneath = content.patch(body.objects("published"), body.strings("added"), ancestors);
            published = new Update(beneath, revision, Source.CLUSTER, body.string("publishedTag"), null, null);
        }
        Update.Overlay overlay = body.has("rollout") ? new Update.Overlay(body.string("rollout"), published) : null;
        return new Update(content, revision, Source.CLUSTER, body.string("tag"), overlay, problem);
    }

    /** Reads the published entries, and reports nothing. All pages have the revision of the first one. */
    Update list(Link link, Map<String, String> consistency) {
        List<Json> items = new ArrayList<>();
        Map<String, String> query = new HashMap<>(consistency);
        while (true) {
            query.put("limit", "1000");
            Response response = link.get(selection.target("config", query));
            ConfmanException problem = problem(link.address(), response);
            Json body = response.body();
            body.strings("withheld").stream().findFirst().ifPresent(key -> requireMasterKey(link, key));
            items.addAll(body.objects("items"));
            if (problem != null || !body.object("pagination").isTrue("hasMore")) {
                Content content = Content.EMPTY.patch(items, List.of(), body.strings("ancestors"));
                return new Update(content, revision(response), Source.CLUSTER, "", null, problem);
            }
            query.clear();
            query.put("cursor", body.object("pagination").string("nextCursor"));
        }
    }

    /** Fails if the node cannot decrypt a secret. A list does not say why it withholds one, but a file does. */
    private void requireMasterKey(Link link, String key) {
        Response response = link.get(selection.target("config", Map.of("prefix", key, "format", "json")));
        if (response.status() == 503) {
            throw failure(link.address(), response);
        }
    }

    private static String revision(Response response) {
        if (response.status() == 200) {
            return response.body().string("revision");
        }
        return response.headers().getOrDefault("X-Confman-Version", "");
    }

    /** Returns what is wrong with the entries, or null. Throws if the response is not about entries. */
    private ConfmanException problem(Address node, Response response) {
        Json body = response.body();
        if (response.status() == 200 && body.has("items")) {
            List<String> withheld = body.strings("withheld");
            if (withheld.isEmpty()) {
                return null;
            }
            String why = "the secret " + withheld.get(0) + " is withheld: the API key needs the right to read it";
            return new ConfmanException(Kind.INCOMPLETE, body.string("error", why), withheld.get(0));
        }
        if (response.status() == 404 && isProblem(body)) {
            return new ConfmanException(Kind.NOT_FOUND, "namespace not found: " + selection.namespace());
        }
        if (response.status() == 422 && isProblem(body)) {
            String key = body.strings("keys").stream().findFirst().orElse(null);
            return new ConfmanException(Kind.INCOMPLETE, body.string("detail", ""), key);
        }
        throw failure(node, response);
    }

    private static ConfmanException failure(Address node, Response response) {
        int status = response.status();
        if (!isProblem(response.body())) {
            Kind kind = status == 401 || status == 403 ? Kind.REFUSED : Kind.UNAVAILABLE;
            return node.error(kind, "status " + status + ", not from a Confman node");
        }
        String slug = response.body().string("type").substring(PROBLEM_BASE.length());
        String detail = response.body().string("detail", "");
        if (status == 404 || slug.equals("upgrade-in-progress")) {
            return node.error(Kind.UNSUPPORTED, TOO_OLD);
        }
        String why = status + " " + slug + ": " + detail;
        if (status >= 500 || TRANSIENT_STATUSES.contains(status)) {
            return node.error(Kind.UNAVAILABLE, why);
        }
        return node.error(status == 413 ? Kind.UNSUPPORTED : Kind.REFUSED, why);
    }

    private static boolean isProblem(Json body) {
        return body.string("type", "").startsWith(PROBLEM_BASE);
    }
}
