package confman;

import java.util.Locale;
import java.util.Optional;

/**
 * The state of a view.
 *
 * @param current whether the value follows its source
 * @param source where the value is from
 * @param revision like {@code 5:80}, or empty if the source has none
 * @param rollout present while the value is that of a canary
 * @param error what keeps the value from being current
 */
public record Status(
        boolean current, Source source, String revision, Optional<String> rollout, Optional<ConfmanException> error) {

    /** Where a value is from. Its text is like {@code stale-node}. */
    public enum Source {
        CLUSTER,
        STALE_NODE,
        CACHE,
        FILE,
        FIXED;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }
}
