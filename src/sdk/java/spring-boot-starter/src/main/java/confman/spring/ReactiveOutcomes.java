package confman.spring;

import io.micrometer.observation.Observation;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.server.reactive.observation.ServerRequestObservationContext;

/** The requests of WebFlux. */
final class ReactiveOutcomes extends RequestOutcomes {
    private static final String HANDLER = "org.springframework.web.reactive.HandlerMapping.bestMatchingHandler";

    ReactiveOutcomes(ConfmanInstance instance) {
        super(instance);
    }

    @Override
    public boolean supportsContext(Observation.Context context) {
        return context instanceof ServerRequestObservationContext;
    }

    @Override
    public void onStop(Observation.Context context) {
        var request = (ServerRequestObservationContext) context;
        HttpStatusCode status = request.getResponse().getStatusCode();
        if (!request.isConnectionAborted()) {
            record(request.getAttributes().get(HANDLER), status == null ? 200 : status.value(), request.getError());
        }
    }
}
