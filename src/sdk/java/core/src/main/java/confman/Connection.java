package confman;

import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLSocketFactory;

/** The addresses of a cluster, and the current credentials for it. */
final class Connection {
    private final List<Address> addresses;
    private final Tls tlsFiles;
    private final List<Path> systemAuthorities;
    private final Path keyFile;
    private volatile String key;
    private volatile SSLSocketFactory tls;

    Connection(Options options) {
        Target target = Target.choose(options);
        addresses = target.addresses().stream().map(Address::parse).distinct().toList();
        if (addresses.isEmpty()) {
            throw new ConfmanException(Kind.INVALID, "no address: expected one like http://10.0.0.1:7400");
        }
        boolean usesVariables = Target.usesCredentialsOfVariables(options);
        tlsFiles = target.tls().overriddenBy(options, usesVariables);

        String givenKey = options.key;
        Path givenFile = options.keyFile;
        // A node ignores the certificate of a request with a key. So a weaker key must not join a stronger certificate.
        boolean hasGivenCertificate =
                options.clientCert != null || (usesVariables && options.variable("CONFMAN_CLIENT_CERT") != null);
        if (givenKey == null && givenFile == null && options.clientCert == null && usesVariables) {
            givenKey = options.variable("CONFMAN_KEY");
            givenFile = options.path(null, "CONFMAN_KEY_FILE");
        }
        keyFile = givenKey == null ? givenFile : null;
        if (keyFile != null) {
            key = checked(TextFiles.read(keyFile));
        } else if (givenKey != null || (target.key() != null && !hasGivenCertificate)) {
            key = checked(requireNonNullElse(givenKey, target.key()));
        } else if (tlsFiles.certificate() == null) {
            String advice = "set CONFMAN_KEY or CONFMAN_KEY_FILE, or run `confman login`";
            if (target.isProfile()) {
                advice = "a profile of `confman login --sso` works only for the commands. Set CONFMAN_ADDRESS, "
                        + "and set CONFMAN_KEY to an API key or to the output of `confman token`";
            }
            throw new ConfmanException(Kind.INVALID, "no API key for " + addresses.get(0) + ": " + advice);
        }

        boolean usesTls = addresses.stream().anyMatch(Address::isTls);
        systemAuthorities = usesTls ? Tls.systemAuthorities(options) : List.of();
        tls = usesTls ? tlsFiles.load(systemAuthorities) : null;
    }

    List<Address> addresses() {
        return addresses;
    }

    Optional<String> key() {
        return Optional.ofNullable(key);
    }

    SSLSocketFactory tls() {
        return tls;
    }

    /** Reads the files again, except pipes. */
    void renew() {
        try {
            if (keyFile != null && Files.isRegularFile(keyFile)) {
                key = checked(TextFiles.read(keyFile));
            }
            if (tls != null && tlsFiles.isRenewable()) {
                tls = tlsFiles.load(systemAuthorities);
            }
        } catch (ConfmanException e) {
            // A file that is being replaced keeps its last content.
        }
    }

    private String checked(String text) {
        String stripped = text.strip();
        if (!stripped.matches("[ -~]+")) {
            String where = keyFile == null ? "" : " in " + keyFile;
            throw new ConfmanException(Kind.INVALID, "invalid API key" + where + ": expected one line of ASCII");
        }
        return stripped;
    }
}
