package confman.spring;

import confman.ConfmanException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** An import that fails the start. */
final class ImportFailure extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final ConfmanException.Kind kind;

    ImportFailure(ConfmanConfigData.Location location, ConfmanException cause) {
        super("Cannot import " + location + ": " + cause.getMessage(), cause);
        this.kind = cause.kind();
    }

    static final class Analyzer extends AbstractFailureAnalyzer<ImportFailure> {
        @Override
        protected FailureAnalysis analyze(Throwable root, ImportFailure failure) {
            String action = switch (failure.kind) {
                case UNAVAILABLE -> "Check confman.address and confman.ca. With confman.cache, the application starts "
                        + "during an outage. To run without a cluster, set confman.file or confman.enabled=false.";
                case REFUSED -> "Check confman.key-file. The API key needs the role reader on the namespace. "
                        + "If it may read only that of a profile, import that one.";
                case NOT_FOUND -> "Correct spring.config.import, create the namespace, or use optional:confman:.";
                case INCOMPLETE -> "Allow the API key to read the secrets, or repair the reference.";
                case MISFIT -> "Correct the entry.";
                default -> "Check spring.config.import, the properties confman.* and the variables CONFMAN_*.";
            };
            return new FailureAnalysis(failure.getMessage(), action, failure);
        }
    }
}
