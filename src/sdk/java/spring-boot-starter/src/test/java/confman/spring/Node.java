package confman.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Assumptions;
import org.springframework.util.FileSystemUtils;

/** A real node from CONFMAN_BIN, which all tests share. Without that variable, the tests that use it are skipped. */
final class Node {
    static final String KEY = "the-api-key-of-the-starter-tests";

    private static final String BINARY = System.getenv("CONFMAN_BIN");
    private static final AtomicInteger NEXT_PORT = new AtomicInteger(9_000 + new Random().nextInt(900));
    private static Node shared;

    final String address = "127.0.0.1:" + freePort();
    private final Path folder = Files.createTempDirectory("confman-starter");
    private final Process process;

    private Node() throws IOException {
        run("secrets", "new-key", "master.key");
        Files.writeString(folder.resolve("node.toml"), """
                cluster = "starter"
                node = 1
                dataDir = "data"
                members = [{id=1, peer="127.0.0.1:%d", url="http://%s"}]
                http.listen = "%s"
                peer.secret = "the-peer-secret-of-the-starter-tests"
                secrets.keyFile = "master.key"
                rollouts = {leaderWait = "0s", nodeWait = "0s"}
                auth.apiKeys = [{name="a", role="admin", key="%s"}]
                """.formatted(freePort(), address, address, KEY));
        process = command("serve", "--config", "node.toml")
                .redirectErrorStream(true)
                .redirectOutput(folder.resolve("node.log").toFile())
                .start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            kill();
            FileSystemUtils.deleteRecursively(folder.toFile());
        }));
        Trial.eventually(() -> run("set", "ready", "ready", "yes"));
        Trial.eventually(() -> run("instances", "ready"));
    }

    static synchronized Node shared() {
        Assumptions.assumeTrue(BINARY != null, "CONFMAN_BIN is not set");
        try {
            if (shared == null) {
                shared = new Node();
            }
            return shared;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** The next test then gets a new node. */
    void kill() {
        process.destroyForcibly().onExit().join();
    }

    /** Sends a signal like STOP or CONT. */
    void signal(String name) throws IOException {
        Process kill = new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start();
        assertThat(kill.onExit().join().exitValue()).isZero();
    }

    static synchronized void forgetIfKilled() {
        if (shared != null && !shared.process.isAlive()) {
            shared = null;
        }
    }

    /** Runs a command of the command line, and returns its output. */
    String run(String... words) {
        try {
            Path errors = Files.createTempFile(folder, "errors", "");
            Process process = command(words).redirectError(errors.toFile()).start();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(process.onExit().join().exitValue()).as(Files.readString(errors)).isZero();
            return output;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private ProcessBuilder command(String... words) {
        ProcessBuilder command = new ProcessBuilder(Path.of(BINARY).toAbsolutePath().toString());
        command.command().addAll(List.of(words));
        command.environment().clear();
        if (!words[0].equals("serve")) {
            command.environment().putAll(Map.of("CONFMAN_ADDRESS", address, "CONFMAN_KEY", KEY));
            command.environment().put("CONFMAN_TIMEOUT", "3m");
        }
        return command.directory(folder.toFile());
    }

    /** A port below the range from which the system picks, so that no connection takes it before the node listens. */
    private static int freePort() throws IOException {
        while (true) {
            try (ServerSocket socket = new ServerSocket(NEXT_PORT.getAndIncrement(), 1, InetAddress.getLoopbackAddress())) {
                return socket.getLocalPort();
            } catch (BindException taken) {
                // Try the next one.
            }
        }
    }
}
