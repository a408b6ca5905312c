package confman;

import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The address of a node. {@code authority} is the host and the port as they were given. */
record Address(boolean isTls, String authority, String host, int port) {
    // java.net.URI refuses underscores, which the names of containers often have.
    private static final Pattern FORM = Pattern.compile(
            "(?<scheme>https?://)?(?<authority>(?<host>\\[[\\da-fA-F:.]+]|[\\w.-]+)(?::(?<port>\\d{1,5}))?)/?");

    static Address parse(String text) {
        Matcher found = FORM.matcher(text);
        if (!found.matches() || (found.group("scheme") == null && found.group("port") == null)) {
            throw invalid(text);
        }
        boolean isTls = text.startsWith("https://");
        int port = Integer.parseInt(requireNonNullElse(found.group("port"), isTls ? "443" : "80"));
        if (port > 65535) {
            throw invalid(text);
        }
        String host = found.group("host").replace("[", "").replace("]", "");
        return new Address(isTls, found.group("authority"), host, port);
    }

    private static ConfmanException invalid(String text) {
        String withoutPassword = text.replaceAll(".*@", "...@");
        String message = "invalid address \"" + withoutPassword + "\": expected one like http://10.0.0.1:7400";
        return new ConfmanException(Kind.INVALID, message);
    }

    ConfmanException error(Kind kind, String why) {
        return new ConfmanException(kind, this + ": " + why);
    }

    /** The generated method would keep the class loader from being unloaded. */
    @Override
    public boolean equals(Object other) {
        return other instanceof Address address && isTls == address.isTls && authority.equals(address.authority);
    }

    @Override
    public int hashCode() {
        return authority.hashCode();
    }

    @Override
    public String toString() {
        return (isTls ? "https://" : "http://") + authority;
    }
}
