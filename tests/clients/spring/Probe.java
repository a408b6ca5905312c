package probe;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;

/** Runs many instances of {@link Shop} in one JVM. Each request and each response is a line of JSON. */
public final class Probe {
    private record Request(String application, String action, List<String> arguments) {}

    private final Map<String, ConfigurableApplicationContext> applications = new HashMap<>();

    private Probe() {}

    public static void main(String[] arguments) throws IOException {
        var requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        var responses = new PrintStream(System.out, true, UTF_8);
        // Spring logs to the standard output.
        System.setOut(System.err);
        var json = new Gson();
        var probe = new Probe();
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            Request request = json.fromJson(line, Request.class);
            responses.println(json.toJson(probe.respond(request)));
        }
        System.exit(0);
    }

    private Map<String, Object> respond(Request request) {
        try {
            return Map.of("result", execute(request));
        } catch (RuntimeException error) {
            var causes = new StringBuilder();
            for (Throwable cause = error; cause != null; cause = cause.getCause()) {
                causes.append(cause).append('\n');
            }
            return Map.of("error", causes.toString());
        }
    }

    private Object execute(Request request) {
        ConfigurableApplicationContext context = applications.get(request.application());
        List<String> arguments = request.arguments();
        return switch (request.action()) {
            case "start" -> {
                context = SpringApplication.run(Shop.class, arguments.toArray(String[]::new));
                applications.put(request.application(), context);
                yield true;
            }
            case "stop" -> {
                applications.remove(request.application()).close();
                yield true;
            }
            case "refresh" -> context.getBean(ContextRefresher.class).refresh();
            case "bean" -> context.getBean(arguments.get(0), Shop.Pool.class).values();
            case "sources" -> sources(context);
            case "profiles" -> context.getEnvironment().getActiveProfiles();
            default -> throw new IllegalArgumentException("unknown action " + request.action());
        };
    }

    private static boolean isFromServer(PropertySource<?> source) {
        return source.getName().startsWith("configserver:") || source.getName().startsWith("config/");
    }

    private static Map<String, Object> sources(ConfigurableApplicationContext context) {
        var sources = new LinkedHashMap<String, Object>();
        for (PropertySource<?> source : context.getEnvironment().getPropertySources()) {
            if (source instanceof EnumerablePropertySource<?> listed && isFromServer(source)) {
                var properties = new LinkedHashMap<String, String>();
                for (String name : listed.getPropertyNames()) {
                    properties.put(name, String.valueOf(listed.getProperty(name)));
                }
                sources.put(source.getName(), properties);
            }
        }
        return sources;
    }
}
