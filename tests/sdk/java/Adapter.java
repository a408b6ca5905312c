package contract;

import static java.nio.charset.StandardCharsets.UTF_8;

import confman.Confman;
import confman.ConfmanException;
import confman.JsonLines;
import confman.Live;
import confman.Values;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

/** The adapter for the contract: see src/docs/sdk-contract.md. */
public final class Adapter {
    private final List<Object> changes = new CopyOnWriteArrayList<>();
    private final List<Object> errors = new CopyOnWriteArrayList<>();
    private final Map<?, ?> options;

    private Adapter(Map<?, ?> options) {
        this.options = options;
    }

    public static void main(String[] arguments) throws IOException {
        try {
            new Adapter(JsonLines.parse(arguments[arguments.length - 1])).run();
        } catch (ConfmanException e) {
            JsonLines.print(Map.of("error", describe(e)));
        }
    }

    private void run() throws IOException {
        Confman.Builder builder = Confman.namespace((String) options.get("namespace"))
                .prefix((String) options.get("prefix"))
                .own(isSet("own"))
                .resolve(isSet("resolve"))
                .flat(isSet("flat"))
                .cache(options.get("cache") instanceof String file ? Path.of(file) : null)
                .cacheSecrets(isSet("cacheSecrets"))
                .restartKeys(texts("restartKeys"))
                .onError(error -> errors.add(describe(error)));
        if (isSet("load")) {
            JsonLines.print(Map.of("value", builder.load(this::parse)));
            return;
        }
        Live<Map<String, Object>> view = builder.live(this::parse);
        if (isSet("throws")) {
            view.onChange(value -> {
                throw new AssertionError(value);
            });
        }
        view.onChange(changes::add);
        serve(view);
    }

    private void serve(Live<?> view) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        while (true) {
            // In this order, the status is at least as new as the warnings, and the value as the status.
            List<Object> warnings = List.copyOf(errors);
            boolean current = view.status().current();
            JsonLines.print(Map.of(
                    "current", current,
                    "needsRestart", view.needsRestart(),
                    "value", view.get(),
                    "changes", changes,
                    "errors", warnings));
            Map<?, ?> command = JsonLines.parse(input.readLine());
            switch ((String) command.get("do")) {
                case "get" -> {}
                case "reject" -> view.reject((String) command.get("reason"));
                case "record" -> {
                    count(view, true, (Long) command.get("ok"));
                    count(view, false, (Long) command.get("failed"));
                }
                case "close" -> {
                    view.close();
                    return;
                }
                case "return" -> {
                    return;
                }
                case "crash" -> throw new IllegalStateException("crash");
                default -> throw new IllegalArgumentException("unknown command: " + command);
            }
        }
    }

    private Map<String, Object> parse(Values values) {
        if (!isSet("flat") && values.getInt("pool.size", 1) < 1) {
            throw new IllegalArgumentException("refused by parse: " + values.asMap());
        }
        return values.asMap();
    }

    private String[] texts(String option) {
        return options.get(option) instanceof List<?> list ? list.toArray(String[]::new) : new String[0];
    }

    private boolean isSet(String option) {
        return options.get(option) instanceof Boolean flag && flag;
    }

    private static void count(Live<?> view, boolean ok, long times) {
        for (long i = 0; i < times; i++) {
            view.record(ok);
        }
    }

    /** Includes the causes, so that the suite finds a secret in them. */
    private static Map<String, String> describe(ConfmanException error) {
        var trace = new StringWriter();
        error.printStackTrace(new PrintWriter(trace));
        return Map.of("kind", error.kind().toString(), "message", trace.toString());
    }
}
