package confman;

import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;

/** What a {@link Confman.Builder} has collected, and the variables behind it. A view reads it only while it opens. */
final class Options {
    private static final Duration TIMEOUT_MAX = Duration.ofDays(1);

    String namespace;
    String prefix;
    boolean own;
    boolean resolve;
    boolean flat;
    List<String> restartKeys = List.of();
    Path cache;
    boolean cacheSecrets;
    Duration timeout;
    String instance;
    Map<String, String> labels = Map.of();
    String address;
    Path dev;
    String profile;
    String key;
    Path keyFile;
    Path ca;
    Path clientCert;
    Path clientKey;
    Path file;
    Function<String, String> variables = System::getenv;
    Consumer<? super ConfmanException> onError;

    /** Returns null for a variable that is absent or blank. */
    String variable(String name) {
        return blankToNull(variables.apply(name));
    }

    /** Returns the option or else the variable, or null. It is absolute, so that errors show where it was sought. */
    Path path(Path option, String variable) {
        if (option != null) {
            return option.toAbsolutePath();
        }
        String text = variable(variable);
        try {
            return text == null ? null : Path.of(text).toAbsolutePath();
        } catch (InvalidPathException e) {
            throw new ConfmanException(Kind.INVALID, "invalid path in " + variable + ": " + e.getReason());
        }
    }

    Path file() {
        return path(file, "CONFMAN_FILE");
    }

    Selection selection() {
        return new Selection(namespace, requireNonNullElse(prefix, ""), own, resolve);
    }

    Warnings warnings() {
        return new Warnings(namespace, onError);
    }

    long timeoutMs() {
        Duration limit = timeout == null ? timeoutVariable() : timeout;
        if (limit.compareTo(Duration.ofMillis(1)) < 0) {
            throw new ConfmanException(Kind.INVALID, "invalid timeout: expected at least 1ms");
        }
        return Collections.min(List.of(limit, TIMEOUT_MAX)).toMillis();
    }

    String instanceName() {
        String name = instance == null ? variable("CONFMAN_INSTANCE") : instance;
        return name == null ? hostName() : name;
    }

    Map<String, String> instanceLabels() {
        Map<String, String> all = new TreeMap<>();
        for (String label : Scalars.parseList(requireNonNullElse(variable("CONFMAN_INSTANCE_LABELS"), ""))) {
            int equals = label.indexOf('=');
            if (equals < 1) {
                String message = "invalid CONFMAN_INSTANCE_LABELS: expected a list like zone=a,tier=web";
                throw new ConfmanException(Kind.INVALID, message);
            }
            all.put(label.substring(0, equals).strip(), label.substring(equals + 1).strip());
        }
        all.putAll(labels);
        return all;
    }

    static String blankToNull(String text) {
        return text == null || text.isBlank() ? null : text.strip();
    }

    private Duration timeoutVariable() {
        try {
            return Scalars.parseDuration(requireNonNullElse(variable("CONFMAN_TIMEOUT"), "10s"));
        } catch (RuntimeException e) {
            throw new ConfmanException(Kind.INVALID, "invalid CONFMAN_TIMEOUT: expected a duration like 3s");
        }
    }

    private static String hostName() {
        // InetAddress also resolves the name, which can be slow, and fails in some containers.
        Path ofLinux = Path.of("/proc/sys/kernel/hostname");
        if (Files.isReadable(ofLinux)) {
            return TextFiles.read(ofLinux).strip();
        }
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            throw new ConfmanException(Kind.INVALID, "cannot find the name of this host: set CONFMAN_INSTANCE");
        }
    }
}
