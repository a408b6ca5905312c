package confman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads files in UTF-8, with or without a byte order mark. */
final class TextFiles {
    /** Far more than any configuration. It keeps a wrong path from filling the heap. */
    private static final int FILE_BYTES_MAX = 64 << 20;

    private TextFiles() {}

    static String read(Path file) {
        try {
            String text = UTF_8.newDecoder().decode(ByteBuffer.wrap(readBytes(file))).toString();
            return text.startsWith("\uFEFF") ? text.substring(1) : text;
        } catch (IOException e) {
            throw new ConfmanException(Kind.INVALID, "cannot read " + file + ": " + describe(e));
        }
    }

    /** Replaces invalid bytes, for a file in which they do no harm, or which has a checksum. */
    static String readLeniently(Path file) throws IOException {
        return new String(readBytes(file), UTF_8);
    }

    /** Returns the cause of an error. Some exceptions have only the path as their message. */
    static String describe(Exception error) {
        if (error instanceof NoSuchFileException) {
            return "no such file or directory";
        }
        if (error instanceof AccessDeniedException) {
            return "permission denied";
        }
        if (error instanceof CharacterCodingException) {
            return "the file must be UTF-8";
        }
        return requireNonNullElse(error.getMessage(), error.toString());
    }

    private static byte[] readBytes(Path file) throws IOException {
        try (InputStream input = Files.newInputStream(file)) {
            byte[] bytes = input.readNBytes(FILE_BYTES_MAX);
            if (input.read() >= 0) {
                throw new IOException("it is larger than 64 MiB");
            }
            return bytes;
        }
    }
}
