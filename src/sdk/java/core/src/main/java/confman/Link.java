package confman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

/**
 * One HTTP/1.1 connection to a node. It uses no proxy, and follows no redirect. It has no timeout of its own: the
 * thread that waits for a request closes the link, which ends a handshake and a trickling body alike.
 *
 * <p>{@code java.net.http.HttpClient} cannot replace it:
 *
 * <ul>
 *   <li>It refuses a host like {@code confman_1}, which Docker assigns and the commands accept. See {@code
 *       HttpRequestBuilderImpl.checkURI}.
 *   <li>It dials only the first address of a name, so one dead node hides the others of that name. See {@code
 *       HttpRequestImpl.getAddress}.
 * </ul>
 *
 * <p>{@code HttpURLConnection} cannot be cancelled at every stage, and shares its connections with the application.
 */
final class Link implements AutoCloseable {
    private static final Pattern SHORT_NAME = Pattern.compile("[A-Za-z\\d]([A-Za-z\\d-]{0,61}[A-Za-z\\d])?");

    private final Connection connection;
    private final Address address;
    private Socket socket;
    private boolean isClosed;
    private InputStream input;
    private OutputStream output;
    private int lastStatus;
    private long retryAfterMs;

    Link(Connection connection, Address address) {
        this.connection = connection;
        this.address = address;
    }

    Address address() {
        return address;
    }

    /** Returns 0 if the last request got no response. */
    int lastStatus() {
        return lastStatus;
    }

    long retryAfterMs() {
        return retryAfterMs;
    }

    Response get(String target) {
        return exchange("GET", target, "");
    }

    Response post(String target, Object body) {
        return exchange("POST", target, Json.format(body));
    }

    /** Closes the link. Any thread may call it. */
    @Override
    public synchronized void close() {
        isClosed = true;
        closeSocket();
    }

    private Response exchange(String method, String target, String body) {
        lastStatus = 0;
        try {
            if (input == null) {
                connect();
            }
            output.write(encode(method, target, body));
            Response response = Response.read(input);
            if (!response.keepsAlive()) {
                input = null;
                closeSocket();
            }
            lastStatus = response.status();
            retryAfterMs = response.number("Retry-After") * 1000L;
            return response;
        } catch (UnknownHostException e) {
            throw address.error(Kind.UNAVAILABLE, "unknown host");
        } catch (IOException e) {
            throw address.error(Kind.UNAVAILABLE, requireNonNullElse(e.getMessage(), e.toString()));
        }
    }

    private byte[] encode(String method, String target, String body) {
        List<String> head = new ArrayList<>();
        head.add(method + " " + target + " HTTP/1.1");
        head.add("Host: " + address.authority());
        head.add("User-Agent: confman-java");
        head.add("Accept: application/json");
        connection.key().ifPresent(key -> head.add("X-API-Key: " + key));
        if (!body.isEmpty()) {
            head.add("Content-Type: application/json");
            head.add("Content-Length: " + body.getBytes(UTF_8).length);
        }
        return (String.join("\r\n", head) + "\r\n\r\n" + body).getBytes(UTF_8);
    }

    private void connect() throws IOException {
        Socket connected = dial();
        if (address.isTls()) {
            var secured = (SSLSocket) connection.tls().createSocket(connected, address.host(), address.port(), true);
            SSLParameters parameters = secured.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            // The JDK leaves out a name without a dot.
            if (SHORT_NAME.matcher(address.host()).matches()) {
                parameters.setServerNames(List.of(new SNIHostName(address.host())));
            }
            secured.setSSLParameters(parameters);
            secured.startHandshake();
            connected = secured;
        }
        input = new BufferedInputStream(connected.getInputStream());
        output = connected.getOutputStream();
    }

    /** Tries all addresses of the name. Their order is random, so that a dead one cannot hold every attempt. */
    private Socket dial() throws IOException {
        List<InetAddress> candidates = Arrays.asList(InetAddress.getAllByName(address.host()));
        Collections.shuffle(candidates);
        IOException failure = new UnknownHostException();
        for (int i = 0; i < candidates.size(); i++) {
            Socket attempt = newSocket();
            int timeoutMs = i + 1 < candidates.size() ? Search.HEDGE_MS : 0;
            try {
                attempt.setTcpNoDelay(true);
                attempt.connect(new InetSocketAddress(candidates.get(i), address.port()), timeoutMs);
                return attempt;
            } catch (IOException e) {
                failure = e;
                closeSocket();
            }
        }
        throw failure;
    }

    private synchronized Socket newSocket() throws SocketException {
        if (isClosed) {
            throw new SocketException("the request is cancelled");
        }
        socket = new Socket(Proxy.NO_PROXY);
        return socket;
    }

    /** Closes the socket beneath TLS, which never waits for the node. */
    private synchronized void closeSocket() {
        try {
            if (socket != null) {
                socket.close();
            }
        } catch (IOException e) {
            // Nothing is left to release.
        }
    }
}
