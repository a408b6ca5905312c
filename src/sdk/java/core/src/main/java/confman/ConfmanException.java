package confman;

import java.util.Locale;
import java.util.Optional;

/** Why there are no values, or why they are not up to date. Neither it nor its cause contains a secret. */
public final class ConfmanException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The cause of an error. Its text is like {@code not-found}. */
    public enum Kind {
        /** An option, a variable or a file is wrong. */
        INVALID,
        /** No current node responds, or its certificate is not trusted. */
        UNAVAILABLE,
        /** The API key is wrong, or may not read the namespace. */
        REFUSED,
        /** The namespace does not exist. */
        NOT_FOUND,
        /** A secret is withheld, or a reference is broken. */
        INCOMPLETE,
        /** The entries cannot be nested, or the parser or the application refuses them. */
        MISFIT,
        /** The cluster is too old, or the selection is too large. */
        UNSUPPORTED,
        /** A warning: the cache will not help in an outage. */
        CACHE,
        /** A warning: a callback has failed. */
        CALLBACK;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    private final Kind kind;
    private final String key;
    private final String reason;

    ConfmanException(Kind kind, String message) {
        this(kind, message, null);
    }

    ConfmanException(Kind kind, String message, String key) {
        this(kind, "", message, key, null);
    }

    private ConfmanException(Kind kind, String context, String reason, String key, Throwable cause) {
        super(context + reason, cause);
        this.kind = kind;
        this.key = key;
        this.reason = reason;
    }

    /**
     * Returns the error with which a {@link Parser} refuses an entry.
     *
     * @param key the entry at fault, which the cluster gets too, or null
     * @param reason for the log of the application; it should quote no value
     */
    public static ConfmanException misfit(String key, String reason) {
        String context = key == null ? "the entries do not fit: " : key + " does not fit: ";
        return new ConfmanException(Kind.MISFIT, context, String.valueOf(reason), key, null);
    }

    /** Wraps an error of the application. Its text can quote any value, so secrets leave only its type and frames. */
    static ConfmanException foreign(Kind kind, String context, Throwable cause, boolean hasSecrets) {
        if (!hasSecrets) {
            return new ConfmanException(kind, context + ": ", cause.toString(), null, cause);
        }
        String reason = cause.getClass().getName() + ": its text is hidden, because it may quote a secret";
        var error = new ConfmanException(kind, context + ": ", reason, null, null);
        error.setStackTrace(cause.getStackTrace());
        return error;
    }

    /** Returns the cause of the error. */
    public Kind kind() {
        return kind;
    }

    /** Returns the entry at fault, if that is known. */
    public Optional<String> key() {
        return Optional.ofNullable(key);
    }

    /** Returns the message without its context. */
    String reason() {
        return reason;
    }

    ConfmanException withContext(String context, String keyAtFault) {
        var error = new ConfmanException(kind, context, getMessage(), keyAtFault, getCause());
        error.setStackTrace(getStackTrace());
        return error;
    }
}
