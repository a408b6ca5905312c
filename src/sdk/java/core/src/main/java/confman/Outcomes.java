package confman;

/** What {@link Live#record} has counted. */
public record Outcomes(long ok, long failed) {}
