package confman;

import confman.ConfmanException.Kind;
import confman.Status.Source;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** What {@code load} and {@code live} share: the first entries, and the cache. */
final class Loader {
    private final Connection connection;
    private final Selection selection;
    private final Warnings warnings;
    private final long timeoutMs;
    /** Null if the application wants none. */
    private final Cache cache;

    private Update lastCached;
    private Optional<String> lastCacheWarning = Optional.empty();

    Loader(Options options, Connection connection) {
        this.connection = connection;
        selection = options.selection();
        warnings = options.warnings();
        timeoutMs = options.timeoutMs();
        List<String> addresses = connection.addresses().stream().map(Address::toString).toList();
        cache = options.cache == null
                ? null
                : new Cache(options.cache.toAbsolutePath(), addresses, selection, options.cacheSecrets);
    }

    <T> T load(Decoder<T> decoder) {
        Update update;
        try (var nodes = new Nodes(connection, new Threads())) {
            update = first(nodes, new Protocol(selection)::list);
        }
        T value = decoder.parse(decoder.values(update));
        keep(update);
        return value;
    }

    /** Returns the entries of a current node, or else the newest of the stale nodes and the cache. */
    Update first(Nodes nodes, Search.Read read) {
        try {
            if (cache == null) {
                return withoutCache(nodes, read, "");
            }
            Cache.Saved saved;
            try {
                saved = cache.read();
            } catch (IOException e) {
                String remark = "\nthe cache " + cache.file() + " cannot be used: " + TextFiles.describe(e);
                return withoutCache(nodes, read, remark);
            }
            return withCache(nodes, new Search(read, Search.Mode.START_WITH_CACHE, timeoutMs), saved);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ConfmanException(Kind.UNAVAILABLE, "the start was interrupted");
        }
    }

    /** Writes published entries that have proved usable to the cache. */
    void keep(Update update) {
        if (cache == null || update.source() != Source.CLUSTER || update.is(lastCached)) {
            return;
        }
        lastCached = update;
        Optional<String> warning = cache.write(update);
        if (warning.isPresent() && !warning.equals(lastCacheWarning)) {
            warnings.warn(new ConfmanException(Kind.CACHE, warning.get()));
        }
        lastCacheWarning = warning;
    }

    private Update withoutCache(Nodes nodes, Search.Read read, String remark) throws InterruptedException {
        try {
            return fromNode(nodes.search(new Search(read, Search.Mode.START, timeoutMs)));
        } catch (ConfmanException e) {
            throw e.kind() == Kind.UNAVAILABLE ? new ConfmanException(e.kind(), e.getMessage() + remark) : e;
        }
    }

    private Update withCache(Nodes nodes, Search search, Cache.Saved saved) throws InterruptedException {
        Update update;
        try {
            update = nodes.search(search);
        } catch (ConfmanException e) {
            if (e.kind() != Kind.UNAVAILABLE) {
                throw e;
            }
            return fromCache(saved, e.getMessage());
        }
        if (update.source() == Source.CLUSTER) {
            return update;
        }
        // A cache of version 0.3.0 has no revision.
        boolean isCacheNewer = saved.update().revision().isEmpty() || saved.update().compareRevision(update) > 0;
        return isCacheNewer ? fromCache(saved, "no current node responds") : fromNode(update);
    }

    private Update fromNode(Update update) {
        if (update.source() != Source.CLUSTER) {
            String message = "no current node responds: starting with data that may be stale";
            warnings.warn(new ConfmanException(Kind.UNAVAILABLE, message));
        }
        return update;
    }

    private Update fromCache(Cache.Saved saved, String why) {
        String message = "starting from the cache, which is " + saved.ageSeconds() + " s old: " + why;
        warnings.warn(new ConfmanException(Kind.UNAVAILABLE, message));
        return saved.update();
    }
}
