package confman;

import confman.Status.Source;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * All entries at one revision, or the problem that only a change can end.
 *
 * @param tag empty unless the update is from a poll
 * @param overlay null unless the entries are those of a canary
 * @param problem null if the entries are complete
 */
record Update(Content content, String revision, Source source, String tag, Overlay overlay, ConfmanException problem) {
    /** A rollout, and the entries without it, which are null if they are incomplete. */
    record Overlay(String rollout, Update published) {}

    static Update of(Content content, String revision, Source source) {
        return new Update(content, revision, source, "", null, null);
    }

    Update asStale() {
        return new Update(content, revision, Source.STALE_NODE, tag, overlay, problem);
    }

    Optional<String> rollout() {
        return overlay == null ? Optional.empty() : Optional.of(overlay.rollout());
    }

    Optional<Update> published() {
        return Optional.ofNullable(overlay == null ? this : overlay.published());
    }

    /** Returns the rollout or else the tag: an overlay stays the same one while other entries change. */
    String identity() {
        return rollout().orElse(tag);
    }

    /** Compares by identity. Each response is an update of its own. */
    @SuppressWarnings("ReferenceEquality")
    boolean is(Update other) {
        return this == other;
    }

    int compareRevision(Update other) {
        return Arrays.compare(revisionNumbers(), other.revisionNumbers());
    }

    private long[] revisionNumbers() {
        return Stream.of(revision.split(":")).filter(part -> !part.isEmpty()).mapToLong(Long::parseLong).toArray();
    }
}
