package confman;

import confman.ConfmanException.Kind;
import java.util.function.Consumer;

/** Passes errors to the handler of the application. If that is null or fails, they go to the logger. */
record Warnings(String namespace, Consumer<? super ConfmanException> handler) {
    void warn(ConfmanException error) {
        if (handler == null) {
            log(error, "");
            return;
        }
        try {
            handler.accept(error);
        } catch (Throwable e) {
            log(error, " (onError has thrown " + e.getClass().getName() + ")");
        }
    }

    private void log(ConfmanException error, String remark) {
        String message = namespace + ": " + error.getMessage() + remark;
        Throwable trace = error.kind() == Kind.CALLBACK ? error : null;
        System.getLogger("confman").log(System.Logger.Level.WARNING, message, trace);
    }
}
