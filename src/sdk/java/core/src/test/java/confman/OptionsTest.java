package confman;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import confman.ConfmanException.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class OptionsTest {
    private final Map<String, String> variables = new HashMap<>(Map.of("CONFMAN_KEY", "key"));
    private final Options options = new Options();

    @TempDir
    Path folder;

    OptionsTest() {
        options.variables = variables::get;
    }

    @Test
    void addressesHaveTheFormsOfTheCommands() {
        assertEquals("http://node_1:7400", Address.parse("node_1:7400/").toString());
        assertEquals(new Address(true, "[::1]", "::1", 443), Address.parse("https://[::1]"));
        for (String text : List.of("node", "node:65536", "http://node/path", "http://me:hunter2@node")) {
            assertInvalid("invalid address", () -> Address.parse(text));
        }
    }

    @Test
    void wrongSettingsAreNamed() {
        variables.put("CONFMAN_TIMEOUT", "10");
        assertInvalid("CONFMAN_TIMEOUT", options::timeoutMs);
        variables.put("CONFMAN_INSTANCE_LABELS", "zone");
        assertInvalid("CONFMAN_INSTANCE_LABELS", options::instanceLabels);
        options.namespace = "shop/../keys";
        assertInvalid("invalid namespace", options::selection);
    }

    @Test
    void aProfileMayBeEditedOnWindows() throws IOException {
        variables.put("XDG_CONFIG_HOME", folder.toString());
        options.profile = "eu.prod";
        Path file = Files.createDirectory(folder.resolve("confman")).resolve("profiles.toml");
        String head = "[profiles.'eu.prod'] # Zürich\r\naddresses = ['node:1']\r\n";
        Files.writeString(file, "\uFEFF" + head + "key = 'a\\b\"c'");
        assertEquals(Optional.of("a\\b\"c"), new Connection(options).key());
        Files.writeString(file, head + "key = hunter2");
        assertInvalid("line 3", () -> new Connection(options));
        Files.writeString(file, head, ISO_8859_1);
        assertInvalid("profiles.toml: the file must be UTF-8", () -> new Connection(options));
    }

    @Test
    void onlyHttpsReadsCertificates() {
        options.ca = folder.resolve("absent.pem");
        options.address = "http://node";
        assertNull(new Connection(options).tls());
        options.address = "https://node";
        assertInvalid("absent.pem: no such file", () -> new Connection(options));
    }

    @Test
    void anUnusablePrivateKeyIsExplained() throws Exception {
        var generator = KeyPairGenerator.getInstance("EC");
        PrivateKey key = generator.generateKeyPair().getPrivate();
        PublicKey ofAnotherPair = generator.generateKeyPair().getPublic();
        Pem plain = pem("PRIVATE KEY", key);
        assertInvalid("does not belong", () -> plain.privateKey(ofAnotherPair));
        assertInvalid("no certificate", plain::certificates);
        Pem encrypted = pem("ENCRYPTED PRIVATE KEY", key);
        assertInvalid("is encrypted", () -> encrypted.privateKey(ofAnotherPair));
    }

    private Pem pem(String label, PrivateKey key) throws IOException {
        String body = Base64.getMimeEncoder().encodeToString(key.getEncoded());
        String text = "-----BEGIN " + label + "-----\n" + body + "\n-----END " + label + "-----";
        return Pem.read(Files.writeString(folder.resolve("key.pem"), text));
    }

    private static void assertInvalid(String text, Supplier<?> attempt) {
        var error = assertThrows(ConfmanException.class, attempt::get);
        assertEquals(Kind.INVALID, error.kind());
        assertTrue(error.getMessage().contains(text), error.getMessage());
        assertFalse(error.getMessage().contains("hunter2"), error.getMessage());
    }
}
