package confman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import confman.ConfmanException.Kind;
import confman.Status.Source;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class NetworkTest {
    @AutoClose
    private final ServerSocket server = new ServerSocket();

    private final Confman.Builder client;

    NetworkTest() throws IOException {
        server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        client = FakeNode.client(server.getLocalPort());
    }

    @Test
    void anInterruptEndsAStartWhoseBodyHangs() throws Exception {
        var start = new FutureTask<>(() -> {
            assertThrows(ConfmanException.class, client::live);
            return Thread.interrupted();
        });
        var thread = new Thread(start);
        thread.start();
        try (Socket socket = server.accept()) {
            socket.getOutputStream().write("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{".getBytes(UTF_8));
            thread.interrupt();
            assertTrue(start.get());
        }
    }

    @Test
    void aHandshakeHasANameWithoutADot() throws IOException {
        client.address("https://localhost:" + server.getLocalPort());
        var thread = new Thread(new FutureTask<>(client::live));
        thread.start();
        try (Socket socket = server.accept()) {
            byte[] head = socket.getInputStream().readNBytes(5);
            byte[] hello = socket.getInputStream().readNBytes((head[3] & 255) << 8 | (head[4] & 255));
            assertTrue(new String(hello, UTF_8).contains("localhost"));
        } finally {
            thread.interrupt();
        }
    }

    @Test
    void theTimeoutCoversABodyThatTrickles() {
        new Thread(this::trickle).start();
        var error = assertThrows(ConfmanException.class, client.timeout(Duration.ofMillis(300))::load);
        assertTrue(error.getMessage().endsWith("no response"), error.getMessage());
    }

    @Test
    void theFirstPollOfAManagedViewWaits() throws IOException {
        var thread = new Thread(new FutureTask<>(() -> client.managed(values -> values, new ReentrantLock())));
        thread.start();
        try (Socket socket = server.accept()) {
            String line = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8)).readLine();
            assertTrue(line.contains("wait="), line);
        } finally {
            thread.interrupt();
        }
    }

    @Test
    void aRedirectIsAnOutage() throws IOException {
        Response response = read("HTTP/1.1 307 Moved\r\nLocation: /login\r\n\r\n");
        var protocol = new Protocol(new Selection("shop", "", false, false));
        Address node = Address.parse("node:1");
        var error = assertThrows(ConfmanException.class, () -> protocol.polled(node, response, Content.EMPTY));
        assertEquals(Kind.UNAVAILABLE, error.kind());
    }

    @Test
    void aChunkedResponseCountsOnlyIfItIsWhole() throws IOException {
        String whole = """
                HTTP/1.1 103

                HTTP/1.1 200 OK
                transfer-encoding: chunked

                A;x=y
                {"size":12
                2
                3}
                0
                A-Trailer: 1

                """.replace("\n", "\r\n");
        assertEquals(123, read(whole).body().integer("size"));
        for (int length = 0; length < whole.length(); length++) {
            String cut = whole.substring(0, length);
            assertThrows(EOFException.class, () -> read(cut));
        }
    }

    @Test
    void sizesAreBounded() {
        for (String length : List.of("-1", "99999999999", "1".repeat(20_000))) {
            assertThrows(ProtocolException.class, () -> read("HTTP/1.1 200\r\nContent-Length: " + length + "\r\n\r\n"));
        }
    }

    @Test
    void aProcessReturnsToItsHomeNode() throws Exception {
        var options = new Options();
        options.variables = Map.of("CONFMAN_ADDRESS", "a:1,b:1", "CONFMAN_KEY", "key")::get;
        // No request uses its link. The revision names the node.
        Function<Link, Update> echo = link -> Update.of(Content.EMPTY, link.address().host(), Source.CLUSTER);
        try (var nodes = new Nodes(new Connection(options), new Threads())) {
            Optional<Update> home = nodes.ask(echo);
            assertFalse(nodes.turnHome(0));
            assertThrows(ConfmanException.class, () -> nodes.ask(link -> {
                throw link.address().error(Kind.UNAVAILABLE, "down");
            }));
            assertFalse(nodes.turnHome(119_999));
            assertNotEquals(home, nodes.ask(echo));
            assertTrue(nodes.turnHome(240_000));
            assertEquals(home, nodes.ask(echo));
        }
    }

    private void trickle() {
        try (Socket socket = server.accept()) {
            socket.getOutputStream().write("HTTP/1.1 200 OK\r\n\r\n".getBytes(UTF_8));
            while (!server.isClosed()) {
                socket.getOutputStream().write(' ');
                Thread.sleep(10);
            }
        } catch (IOException | InterruptedException e) {
            // The client has given up.
        }
    }

    private static Response read(String text) throws IOException {
        return Response.read(new ByteArrayInputStream(text.getBytes(UTF_8)));
    }
}
