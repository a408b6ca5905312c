package confman.spring;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.SpringBootExceptionReporter;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/**
 * Reports a failed start as a crash, and keeps secrets out of Boot's report. An {@code ApplicationFailedEvent} would
 * miss a failure in a listener of {@code ApplicationReadyEvent}.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
final class StartFailureReporter implements SpringBootExceptionReporter {
    /** Null after an early failure, which {@link StartListener} reports. */
    private final ConfigurableApplicationContext context;

    StartFailureReporter(ConfigurableApplicationContext context) {
        this.context = context;
    }

    @Override
    public boolean reportException(Throwable failure) {
        Optional<ContextLifecycle> lifecycle = ContextLifecycle.of(context);
        if (lifecycle.isEmpty()) {
            return false;
        }
        lifecycle.get().fail();
        return reportWithoutSecrets(failure, lifecycle.get().secrets());
    }

    private static boolean reportWithoutSecrets(Throwable failure, Secrets secrets) {
        boolean hasSecret = false;
        Set<Throwable> seen = new HashSet<>();
        for (Throwable cause = failure; cause != null && seen.add(cause); cause = cause.getCause()) {
            hasSecret |= !secrets.mask(cause.toString()).equals(cause.toString());
            // Boot's analyzers print the values of these properties.
            hasSecret |= propertiesOf(cause).anyMatch(it -> secrets.isSecret(it.getName().toString(), it.getValue()));
        }
        if (hasSecret) {
            String report = "Application run failed: " + secrets.maskedTrace(failure);
            LogFactory.getLog(StartFailureReporter.class).error(report);
        }
        return hasSecret;
    }

    private static Stream<ConfigurationProperty> propertiesOf(Throwable error) {
        if (error instanceof UnboundConfigurationPropertiesException unbound) {
            return unbound.getUnboundProperties().stream();
        }
        return error instanceof BindException bind ? Stream.ofNullable(bind.getProperty()) : Stream.empty();
    }
}
