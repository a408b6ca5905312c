package confman.spring;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Gives a running pool its sizes, and a login with which a new connection has opened. */
final class HikariPool {
    private static final Log log = LogFactory.getLog(HikariPool.class);
    private static final int DEFAULT_SIZE = 10;
    /** Most logins are tried within this time, so that their keys never show as waiting. */
    private static final long FIRST_TRY_MS = 2000;
    /** A database may lock an account after many wrong passwords. */
    private static final long PAUSE_MAX_MS = 30_000;

    /** It is called by the thread that tries a login. */
    interface Listener {
        void loginWorks();

        /** The database refuses a login at the first try. */
        void loginRefused(String reason, List<Property> causes);
    }

    private record Login(String user, String password) {
        @Override
        public String toString() {
            return user;
        }
    }

    private final HikariDataSource pool;
    private final Listener listener;
    private final List<String> sizeNames;
    /** Where its login comes from, the strongest first. It is empty if that is not from properties. */
    private final List<String> loginPrefixes;

    private final List<Property> untried = new ArrayList<>();
    /** Null unless a login is being tried. */
    private Thread attempt;

    HikariPool(
            HikariDataSource pool, Optional<String> own, List<String> prefixes, Revision running, Listener listener) {
        this.pool = pool;
        this.listener = listener;
        this.sizeNames =
                own.stream().flatMap(it -> Stream.of(it + ".maximum-pool-size", it + ".minimum-idle")).toList();
        // Without a user name, Hikari ignores a new password.
        boolean isFromProperties = pool.getUsername() != null && loginAt(prefixes, running).equals(login());
        this.loginPrefixes = isFromProperties ? prefixes : List.of();
    }

    boolean follows(String name) {
        return Stream.concat(sizeNames.stream(), loginNames()).map(Names::loose).anyMatch(Names.loose(name)::equals);
    }

    synchronized List<Property> untried() {
        return List.copyOf(untried);
    }

    /** Completes the sizes of a bound copy as the start of a pool does. */
    void resize(Object copy) {
        HikariConfig wanted = (HikariConfig) copy;
        int size = wanted.getMaximumPoolSize() < 1 ? DEFAULT_SIZE : wanted.getMaximumPoolSize();
        int idle = wanted.getMinimumIdle() < 0 ? size : Math.min(size, wanted.getMinimumIdle());
        pool.getHikariConfigMXBean().setMaximumPoolSize(size);
        pool.getHikariConfigMXBean().setMinimumIdle(idle);
    }

    void logIn(Change change) {
        Login wanted = loginAt(loginPrefixes, change.after);
        if (wanted.equals(loginAt(loginPrefixes, change.before))) {
            return;
        }
        Thread started;
        synchronized (this) {
            stop();
            if (wanted.equals(login())) {
                untried.clear();
                return;
            }
            loginNames().forEach(name -> untried.addAll(change.causesOf(name)));
            if (wanted.user() == null) {
                return;
            }
            started = begin(wanted);
        }
        try {
            started.join(FIRST_TRY_MS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** A pool opens its first connection only when it is used, so a start does not prove its login. */
    synchronized void tryIfUnused() {
        if (!loginPrefixes.isEmpty() && !pool.isRunning() && attempt == null) {
            begin(login());
        }
    }

    synchronized void stop() {
        if (attempt != null) {
            attempt.interrupt();
            attempt = null;
        }
    }

    private Thread begin(Login wanted) {
        attempt = new Thread(() -> tryUntilItWorks(wanted), "confman-login");
        attempt.setDaemon(true);
        attempt.start();
        return attempt;
    }

    private void tryUntilItWorks(Login wanted) {
        for (int tries = 0; isWanted(); tries++) {
            try {
                new HikariDataSource(probe(wanted)).close();
                adopt(wanted);
                return;
            } catch (RuntimeException failure) {
                if (tries == 0 && isWanted()) {
                    report(failure);
                }
            }
            try {
                Thread.sleep(Math.min(PAUSE_MAX_MS, 1000L << Math.min(tries, 10)));
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private synchronized boolean isWanted() {
        return Thread.currentThread().equals(attempt);
    }

    /** The message of a driver can quote the login, so only its SQL state is shown. */
    private void report(RuntimeException failure) {
        String state = failure.getCause() instanceof SQLException error ? error.getSQLState() : null;
        String reason = "no connection to the database opens with the new login (SQL state " + state + ")";
        log.warn("Cannot run the new values: " + reason);
        // The class 28 means "invalid authorization".
        if (state != null && state.startsWith("28")) {
            listener.loginRefused(reason, untried());
        }
    }

    private void adopt(Login wanted) {
        synchronized (this) {
            if (!isWanted()) {
                return;
            }
            boolean hasOtherUser = !wanted.user().equals(pool.getUsername());
            pool.getHikariConfigMXBean().setUsername(wanted.user());
            pool.getHikariConfigMXBean().setPassword(wanted.password());
            if (hasOtherUser && pool.isRunning()) {
                pool.getHikariPoolMXBean().softEvictConnections();
            }
            untried.clear();
            attempt = null;
        }
        listener.loginWorks();
    }

    /** A pool with this configuration opens one connection, or fails. */
    private HikariConfig probe(Login login) {
        HikariConfig probe = new HikariConfig();
        probe.setPoolName("confman-login");
        probe.setMaximumPoolSize(1);
        probe.setMinimumIdle(0);
        probe.setJdbcUrl(pool.getJdbcUrl());
        Optional.ofNullable(pool.getDriverClassName()).ifPresent(probe::setDriverClassName);
        probe.setDataSource(pool.getDataSource());
        probe.setDataSourceClassName(pool.getDataSourceClassName());
        probe.setDataSourceProperties(pool.getDataSourceProperties());
        probe.setConnectionTimeout(pool.getConnectionTimeout());
        probe.setConnectionTestQuery(pool.getConnectionTestQuery());
        probe.setUsername(login.user());
        probe.setPassword(login.password());
        return probe;
    }

    private Login login() {
        return new Login(pool.getUsername(), Objects.requireNonNullElse(pool.getPassword(), ""));
    }

    private Stream<String> loginNames() {
        return loginPrefixes.stream().flatMap(prefix -> Stream.of(prefix + ".username", prefix + ".password"));
    }

    private static Login loginAt(List<String> prefixes, Revision revision) {
        return new Login(
                firstText(prefixes, "username", revision).orElse(null),
                firstText(prefixes, "password", revision).orElse(""));
    }

    private static Optional<String> firstText(List<String> prefixes, String name, Revision revision) {
        return prefixes.stream().flatMap(prefix -> revision.text(prefix + "." + name).stream()).findFirst();
    }
}
