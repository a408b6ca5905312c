package confman;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A complete HTTP response (RFC 9112). A body that is not a JSON object counts as an empty one. */
record Response(int status, Map<String, String> headers, Json body, boolean keepsAlive) {
    /** A poll has at most 8 MiB of entries, which grow through escapes and the published entries of a canary. */
    private static final int BODY_BYTES_MAX = 64 << 20;

    private static final int LINE_BYTES_MAX = 16 << 10;
    private static final int HEADERS_MAX = 256;
    private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.([01]) (\\d{3})( .*)?");
    private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");

    /** Reads one response. No error quotes it, because it can have secrets. */
    static Response read(InputStream input) throws IOException {
        while (true) {
            Matcher line = STATUS_LINE.matcher(readLine(input));
            if (!line.matches()) {
                throw new ProtocolException("the response is not HTTP: check the scheme and the port");
            }
            int status = Integer.parseInt(line.group(2));
            Map<String, String> headers = readHeaders(input);
            if (status >= 200) {
                boolean closes = line.group(1).equals("0") || "close".equalsIgnoreCase(headers.get("Connection"));
                return readBody(input, status, headers, !closes);
            }
        }
    }

    /** Returns the number in a header, or else 0. */
    int number(String header) {
        String text = headers.getOrDefault(header, "");
        return NUMBER.matcher(text).matches() ? Integer.parseInt(text) : 0;
    }

    private static Response readBody(InputStream input, int status, Map<String, String> headers, boolean keepsAlive)
            throws IOException {
        if (status == 204 || status == 304) {
            return new Response(status, headers, Json.EMPTY, keepsAlive);
        }
        if ("chunked".equalsIgnoreCase(headers.get("Transfer-Encoding"))) {
            return new Response(status, headers, parse(readChunks(input)), keepsAlive);
        }
        if (headers.containsKey("Content-Length")) {
            int length = length(headers.get("Content-Length"), 10, BODY_BYTES_MAX);
            return new Response(status, headers, parse(readExactly(input, length)), keepsAlive);
        }
        // The body ends with the connection. If it is cut, it is invalid JSON.
        return new Response(status, headers, parse(input.readNBytes(BODY_BYTES_MAX)), false);
    }

    private static Map<String, String> readHeaders(InputStream input) throws IOException {
        Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        for (String line = readLine(input); !line.isEmpty(); line = readLine(input)) {
            int colon = line.indexOf(':');
            if (colon < 0 || headers.size() == HEADERS_MAX) {
                throw new ProtocolException("invalid headers in the response");
            }
            headers.put(line.substring(0, colon), line.substring(colon + 1).strip());
        }
        return headers;
    }

    private static byte[] readChunks(InputStream input) throws IOException {
        var body = new ByteArrayOutputStream();
        while (true) {
            String size = readLine(input).split(";", 2)[0];
            int length = length(size.strip(), 16, BODY_BYTES_MAX - body.size());
            if (length == 0) {
                readHeaders(input);
                return body.toByteArray();
            }
            body.writeBytes(readExactly(input, length));
            if (!readLine(input).isEmpty()) {
                throw new ProtocolException("invalid chunk in the response");
            }
        }
    }

    private static int length(String text, int radix, int max) throws ProtocolException {
        try {
            long length = Long.parseUnsignedLong(text, radix);
            if (Long.compareUnsigned(length, max) > 0) {
                throw new ProtocolException("the response is larger than 64 MiB");
            }
            return (int) length;
        } catch (NumberFormatException e) {
            throw new ProtocolException("invalid length in the response");
        }
    }

    private static byte[] readExactly(InputStream input, int length) throws IOException {
        byte[] bytes = input.readNBytes(length);
        if (bytes.length < length) {
            throw new EOFException("incomplete response");
        }
        return bytes;
    }

    private static String readLine(InputStream input) throws IOException {
        var line = new StringBuilder();
        for (int next = input.read(); next != '\n'; next = input.read()) {
            if (next < 0) {
                throw new EOFException("incomplete response");
            }
            if (line.length() == LINE_BYTES_MAX) {
                throw new ProtocolException("a line of the response is too long");
            }
            line.append((char) next);
        }
        return line.toString().stripTrailing();
    }

    private static Json parse(byte[] body) {
        try {
            return Json.parseObject(new String(body, UTF_8));
        } catch (Json.InvalidException e) {
            return Json.EMPTY;
        }
    }
}
