package confman;

/** What the last report says about the end of a process. */
enum Ending {
    GOODBYE,
    CRASH,
    /** The report says neither. After a goodbye, such a report takes that back. */
    UNKNOWN
}
