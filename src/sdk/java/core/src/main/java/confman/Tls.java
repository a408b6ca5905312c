package confman;

import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** The files for TLS. Each can be null, and the file of the certificate can also have its key. */
record Tls(Path authority, Path certificate, Path privateKey) {
    Tls overriddenBy(Options options, boolean usesVariables) {
        Path givenAuthority = usesVariables || authority == null ? options.path(options.ca, "CONFMAN_CA") : options.ca;
        Path givenCertificate =
                usesVariables ? options.path(options.clientCert, "CONFMAN_CLIENT_CERT") : options.clientCert;
        Path givenKey = usesVariables ? options.path(options.clientKey, "CONFMAN_CLIENT_KEY") : options.clientKey;
        return new Tls(
                givenAuthority == null ? authority : givenAuthority,
                givenCertificate == null ? certificate : givenCertificate,
                givenCertificate == null && givenKey == null ? privateKey : givenKey);
    }

    /** Returns the files and folders that replace the trust store of the JVM. */
    static List<Path> systemAuthorities(Options options) {
        String folders = requireNonNullElse(options.variable("SSL_CERT_DIR"), "");
        return Stream.concat(
                        Stream.ofNullable(options.variable("SSL_CERT_FILE")),
                        Stream.of(folders.split(File.pathSeparator)))
                .filter(name -> !name.isEmpty())
                .map(Path::of)
                .toList();
    }

    boolean isRenewable() {
        List<Path> files = Stream.of(authority, certificate, privateKey).filter(Objects::nonNull).toList();
        return !files.isEmpty() && files.stream().allMatch(Files::isRegularFile);
    }

    SSLSocketFactory load(List<Path> systemAuthorities) {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(certificate == null ? null : keyManagers(), trustManagers(systemAuthorities), null);
            return context.getSocketFactory();
        } catch (GeneralSecurityException | IOException e) {
            throw new ConfmanException(Kind.INVALID, "cannot set up TLS: " + TextFiles.describe(e));
        }
    }

    private KeyManager[] keyManagers() throws GeneralSecurityException, IOException {
        Pem certificateFile = Pem.read(certificate);
        Pem keyFile = privateKey == null ? certificateFile : Pem.read(privateKey);
        Certificate[] chain = certificateFile.certificates().toArray(Certificate[]::new);
        char[] noPassword = {};
        KeyStore store = emptyStore();
        store.setKeyEntry("client", keyFile.privateKey(chain[0].getPublicKey()), noPassword, chain);
        var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, noPassword);
        return factory.getKeyManagers();
    }

    private TrustManager[] trustManagers(List<Path> systemAuthorities) throws GeneralSecurityException, IOException {
        // Null selects the trust store of the JVM.
        KeyStore store = null;
        if (authority != null || !systemAuthorities.isEmpty()) {
            store = emptyStore();
            List<Certificate> all = authority == null ? scan(systemAuthorities) : Pem.read(authority).certificates();
            for (Certificate trusted : all) {
                store.setCertificateEntry("authority-" + store.size(), trusted);
            }
        }
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return factory.getTrustManagers();
    }

    private static List<Certificate> scan(List<Path> places) throws CertificateException {
        List<Certificate> found = new ArrayList<>();
        for (Path place : places) {
            for (File file : requireNonNullElse(place.toFile().listFiles(File::isFile), new File[] {place.toFile()})) {
                try {
                    found.addAll(Pem.readLeniently(file.toPath()).certificates());
                } catch (IOException | ConfmanException | InvalidPathException e) {
                    // Such folders also have other files.
                }
            }
        }
        if (found.isEmpty()) {
            throw new CertificateException("SSL_CERT_FILE and SSL_CERT_DIR have no certificate: " + places);
        }
        return found;
    }

    private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
        // The store stays in memory. PKCS12 would spend time on deriving a key from the password.
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        return store;
    }
}
