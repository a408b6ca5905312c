package confman;

import static java.util.Objects.requireNonNull;

import confman.Status.Source;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Reads a namespace as a typed value, and keeps it up to date.
 *
 * <pre>{@code
 * try (Live<Settings> config = Confman.namespace("shop/prod").live(Settings::parse)) {
 *     int size = config.get().poolSize();
 * }
 * }</pre>
 */
public final class Confman {
    private Confman() {}

    /** Selects a namespace, with the entries that it inherits. */
    public static Builder namespace(String namespace) {
        return new Builder(requireNonNull(namespace));
    }

    /** Returns a view for tests. The values are those of JSON, nested or with keys like {@code pool.size}. */
    public static <T> Fixed<T> fixed(Map<String, ?> values, Parser<T> parser) {
        return new Fixed<>(Documents.entries(values, false), Source.FIXED, new Decoder<>(parser, false));
    }

    /** Like {@link #fixed(Map, Parser)}, without a type of your own. */
    public static Fixed<Values> fixed(Map<String, ?> values) {
        return fixed(values, parsed -> parsed);
    }

    /** Like {@link #fixed(Map, Parser)}, with {@linkplain Builder#flat flat} keys. */
    public static <T> Fixed<T> fixedFlat(Map<String, ?> values, Parser<T> parser) {
        return new Fixed<>(Documents.entries(values, true), Source.FIXED, new Decoder<>(parser, true));
    }

    /**
     * The options of a view. The connection defaults to that of the {@code confman} commands, with the same variables.
     * A string, path or duration that is null selects the default. A builder is not thread-safe.
     */
    public static final class Builder {
        private final Options options = new Options();

        private Builder(String namespace) {
            options.namespace = namespace;
        }

        /** Selects the keys with this prefix, which remains a part of them. */
        public Builder prefix(String prefix) {
            options.prefix = prefix;
            return this;
        }

        /** Leaves out inherited entries. */
        public Builder own(boolean own) {
            options.own = own;
            return this;
        }

        /** Resolves references to other entries. */
        public Builder resolve(boolean resolve) {
            options.resolve = resolve;
            return this;
        }

        /** Keeps {@code pool.size} as one name, so that it can stand beside {@code pool}. Layers do not merge. */
        public Builder flat(boolean flat) {
            options.flat = flat;
            return this;
        }

        /**
         * Names the keys that the application reads only at its start, like {@code db.*} or {@code listen}. A star
         * stands for any text, and a pattern also covers the keys below it. After a change of one, the instance is
         * outdated until its restart, and a rollout waits for that.
         */
        public Builder restartKeys(String... patterns) {
            options.restartKeys = List.of(patterns);
            return this;
        }

        /** Sets the file to start from while the cluster is away. */
        public Builder cache(Path cache) {
            options.cache = cache;
            return this;
        }

        /** Lets the cache keep secrets, in plain text. */
        public Builder cacheSecrets(boolean cacheSecrets) {
            options.cacheSecrets = cacheSecrets;
            return this;
        }

        /** Limits the start. The default is {@code CONFMAN_TIMEOUT}, or ten seconds. */
        public Builder timeout(Duration timeout) {
            options.timeout = timeout;
            return this;
        }

        /** Names the instance. The default is {@code CONFMAN_INSTANCE}, or the name of the host. */
        public Builder instance(String instance) {
            options.instance = Options.blankToNull(instance);
            return this;
        }

        /** Sets labels of the instance, in addition to {@code CONFMAN_INSTANCE_LABELS}. */
        public Builder labels(Map<String, String> labels) {
            options.labels = Map.copyOf(labels);
            return this;
        }

        /** Sets the addresses of the nodes, with commas between them. */
        public Builder address(String address) {
            options.address = Options.blankToNull(address);
            return this;
        }

        /** Uses the cluster of {@code confman dev} in this folder. */
        public Builder dev(Path dev) {
            options.dev = dev;
            return this;
        }

        /** Uses a profile of {@code confman login}. */
        public Builder profile(String profile) {
            options.profile = Options.blankToNull(profile);
            return this;
        }

        /** Sets the API key. */
        public Builder key(String key) {
            options.key = Options.blankToNull(key);
            return this;
        }

        /** Reads the API key from a file, and again after a failed request. */
        public Builder keyFile(Path keyFile) {
            options.keyFile = keyFile;
            return this;
        }

        /** Trusts only the certificates in this PEM file. */
        public Builder ca(Path ca) {
            options.ca = ca;
            return this;
        }

        /** Presents the certificate chain in this PEM file. */
        public Builder clientCert(Path clientCert) {
            options.clientCert = clientCert;
            return this;
        }

        /** Sets the PEM file with the private key. The default is the file of the certificate. */
        public Builder clientKey(Path clientKey) {
            options.clientKey = clientKey;
            return this;
        }

        /** Reads this JSON file instead of a cluster, like {@code CONFMAN_FILE}. */
        public Builder file(Path file) {
            options.file = file;
            return this;
        }

        /** Replaces {@link System#getenv(String)} as the source of variables. */
        public Builder variables(Function<String, String> variables) {
            options.variables = requireNonNull(variables);
            return this;
        }

        /** Receives the warnings, and must not block. The default is the {@link System.Logger} {@code confman}. */
        public Builder onError(Consumer<? super ConfmanException> onError) {
            options.onError = onError;
            return this;
        }

        /**
         * Reads the values, and follows their changes. The process becomes an instance, and takes part in rollouts.
         *
         * @throws ConfmanException if there are no usable values, or the thread is interrupted; it then stays so
         */
        public <T> Live<T> live(Parser<T> parser) {
            Decoder<T> decoder = new Decoder<>(parser, options.flat);
            if (options.file() != null) {
                return new FileView<>(options, decoder);
            }
            RestartKeys restartKeys = new RestartKeys(options.restartKeys);
            return ClusterView.open(options, new State<>(decoder, restartKeys), new ReentrantLock());
        }

        /** Like {@link #live(Parser)}, without a type of your own. */
        public Live<Values> live() {
            return live(values -> values);
        }

        /**
         * Like {@link #live(Parser)}, for a framework.
         *
         * @param lock a reentrant lock, held while values are parsed and applied; views that share it change in turn
         */
        public <T> Managed<T> managed(Parser<T> parser, Lock lock) {
            Decoder<T> decoder = new Decoder<>(parser, options.flat);
            if (options.file() != null) {
                return new FileView<>(options, decoder);
            }
            RestartKeys restartKeys = new RestartKeys(options.restartKeys);
            return ClusterView.open(options, State.managed(decoder, restartKeys), requireNonNull(lock));
        }

        /**
         * Reads the published values once, and reports nothing.
         *
         * @throws ConfmanException if there are no usable values, or the thread is interrupted; it then stays so
         */
        public <T> T load(Parser<T> parser) {
            Decoder<T> decoder = new Decoder<>(parser, options.flat);
            if (options.file() != null) {
                return new FileView<>(options, decoder).get();
            }
            return new Loader(options, new Connection(options)).load(decoder);
        }

        /** Like {@link #load(Parser)}, without a type of your own. */
        public Values load() {
            return load(values -> values);
        }
    }
}
