package confman.spring;

import io.micrometer.observation.Observation;
import org.springframework.http.server.observation.ServerRequestObservationContext;

/** The requests of Spring MVC. */
final class ServletOutcomes extends RequestOutcomes {
    private static final String HANDLER = "org.springframework.web.servlet.HandlerMapping.bestMatchingHandler";

    ServletOutcomes(ConfmanInstance instance) {
        super(instance);
    }

    @Override
    public boolean supportsContext(Observation.Context context) {
        return context instanceof ServerRequestObservationContext;
    }

    @Override
    public void onStop(Observation.Context context) {
        var request = (ServerRequestObservationContext) context;
        record(request.getCarrier().getAttribute(HANDLER), request.getResponse().getStatus(), request.getError());
    }
}
