package confman.spring;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.util.DisconnectedClientHelper;

/** Records HTTP requests from Actuator's observations, which know the final status, also of asynchronous requests. */
abstract class RequestOutcomes implements ObservationHandler<Observation.Context> {
    /** Spring's own list also has {@code EOFException}, which would hide a broken connection to a backend. */
    private static final Set<String> CLIENT_GONE =
            Set.of("ClientAbortException", "AsyncRequestNotUsableException", "EofException");

    private static final Pattern ACTUATOR = Pattern.compile("org\\.springframework\\.boot\\.(\\w+\\.)?actuate\\.");

    private final ConfmanInstance instance;

    RequestOutcomes(ConfmanInstance instance) {
        this.instance = instance;
    }

    final void record(Object handler, int status, Throwable error) {
        // Probes would dilute the failures, and count as evidence on an idle instance.
        if (isActuator(handler) || isClientGone(error)) {
            return;
        }
        boolean hasBrokenOff = error != null && status < 300;
        // In a stream, Tomcat reports a lost client as a plain IOException.
        if (hasBrokenOff && DisconnectedClientHelper.isClientDisconnectedException(error)) {
            return;
        }
        instance.record(status < 500 && !hasBrokenOff);
    }

    private static boolean isActuator(Object handler) {
        return handler instanceof HandlerMethod method && ACTUATOR.matcher(method.getBeanType().getName()).lookingAt();
    }

    private static boolean isClientGone(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause)
                .limit(16)
                .anyMatch(cause -> CLIENT_GONE.contains(cause.getClass().getSimpleName()));
    }
}
