package confman;

import java.util.Set;

/** Why the JVM shuts down. No API tells that, so it is read from the stack of the thread that runs the hooks. */
enum ShutdownCause {
    /** The JVM does not shut down. */
    NONE,
    SIGNAL,
    /** All threads except daemons have ended. */
    LAST_THREAD,
    /** {@link System#exit} with an unknown code, or a cause that this class does not recognize. */
    EXIT;

    private static final Set<String> SIGNAL_THREADS = Set.of("SIGTERM handler", "SIGINT handler", "SIGHUP handler");

    static ShutdownCause current() {
        if (!isShuttingDown()) {
            return NONE;
        }
        for (var stack : Thread.getAllStackTraces().entrySet()) {
            if (isIn(stack.getValue(), "runHooks")) {
                if (SIGNAL_THREADS.contains(stack.getKey().getName())) {
                    return SIGNAL;
                }
                return isIn(stack.getValue(), "shutdown") ? LAST_THREAD : EXIT;
            }
        }
        // Virtual threads are not listed.
        return EXIT;
    }

    private static boolean isShuttingDown() {
        try {
            Runtime.getRuntime().removeShutdownHook(new Thread("confman-probe"));
            return false;
        } catch (IllegalStateException e) {
            return true;
        }
    }

    private static boolean isIn(StackTraceElement[] stack, String method) {
        for (StackTraceElement frame : stack) {
            if (frame.getClassName().equals("java.lang.Shutdown") && frame.getMethodName().equals(method)) {
                return true;
            }
        }
        return false;
    }
}
