package confman;

import static java.nio.charset.StandardCharsets.UTF_8;

import confman.Status.Source;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The cache, in the format of {@code confman run --cache}. */
record Cache(Path file, List<String> addresses, Selection selection, boolean keepsSecrets) {
    /** The checksum covers the exact text of the content. */
    private static final Pattern ENVELOPE =
            Pattern.compile("\\{\"format\":1,\"sha256\":\"(\\w+)\",\"content\":(.*)}\\s*", Pattern.DOTALL);

    record Saved(Update update, long ageSeconds) {}

    /** Reads the entries. The exception says why they cannot be used. */
    Saved read() throws IOException {
        requireRegularFile();
        Matcher envelope = ENVELOPE.matcher(TextFiles.readLeniently(file));
        if (!envelope.matches() || !envelope.group(1).equals(sha256(envelope.group(2)))) {
            throw new IOException("it is damaged");
        }
        try {
            Json saved = Json.parseObject(envelope.group(2));
            requireUsable(saved);
            Content content = Content.EMPTY.patch(saved.objects("entries"), List.of(), saved.strings("ancestors"));
            String revision = saved.object("provenance").string("revision", "");
            long ageMs = Math.max(0, System.currentTimeMillis() - saved.integer("writtenAt"));
            return new Saved(Update.of(content, revision, Source.CACHE), ageMs / 1000);
        } catch (Json.InvalidException e) {
            throw new IOException("it is damaged", e);
        }
    }

    /** Writes the entries. Returns a warning if the cache will not help in an outage. */
    Optional<String> write(Update update) {
        List<Json> kept = new ArrayList<>();
        List<String> withheld = new ArrayList<>();
        for (Json item : update.content().items()) {
            if (item.isTrue("secret") && !keepsSecrets) {
                withheld.add(item.string("key"));
            } else {
                kept.add(item);
            }
        }
        String content = Json.format(Map.of(
                "addresses", addresses,
                "selection", Map.of(
                        "namespace", selection.namespace(),
                        "prefix", selection.prefix(),
                        "own", selection.own(),
                        "resolve", selection.resolve()),
                "writtenAt", System.currentTimeMillis(),
                "provenance", Map.of("revision", update.revision()),
                "entries", kept,
                "ancestors", update.content().ancestors(),
                "withheld", withheld));
        try {
            replace("{\"format\":1,\"sha256\":\"" + sha256(content) + "\",\"content\":" + content + "}");
        } catch (IOException e) {
            return Optional.of("the cache cannot be written: " + file + ": " + TextFiles.describe(e));
        }
        if (withheld.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of("the cache cannot be used in an outage, because it leaves out the secrets "
                + String.join(", ", withheld) + ". Set cacheSecrets");
    }

    private void requireUsable(Json saved) throws IOException {
        if (Collections.disjoint(saved.strings("addresses"), addresses)) {
            throw new IOException("it is of another cluster: " + String.join(", ", saved.strings("addresses")));
        }
        Json other = saved.object("selection");
        boolean isSame = other.string("namespace").equals(selection.namespace())
                && other.string("prefix").equals(selection.prefix())
                && other.isTrue("own") == selection.own()
                && other.isTrue("resolve") == selection.resolve();
        if (!isSame) {
            throw new IOException("it is of another selection: " + Json.format(other));
        }
        if (!saved.strings("withheld").isEmpty()) {
            throw new IOException("it lacks the secrets " + String.join(", ", saved.strings("withheld")));
        }
    }

    private void replace(String text) throws IOException {
        requireRegularFile();
        // On POSIX systems, a temporary file has the mode 0600.
        Path temporary = Files.createTempFile(file.getParent(), "." + file.getFileName() + ".", ".tmp");
        try {
            try (var output = new FileOutputStream(temporary.toFile())) {
                output.write(text.getBytes(UTF_8));
                output.getFD().sync();
            }
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(temporary);
        }
    }

    /** Reading a pipe would block, and a device or a link must not be replaced. */
    private void requireRegularFile() throws IOException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS) && !Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException("not a regular file");
        }
    }

    private static String sha256(String text) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JVM has SHA-256", e);
        }
    }
}
