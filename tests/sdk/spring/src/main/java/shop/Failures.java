package shop;

import confman.spring.ConfmanChangeEvent;
import confman.spring.LiveProperties;
import jakarta.annotation.PostConstruct;
import java.util.concurrent.atomic.AtomicLong;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.EventListener;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.ControllerAdvice;
import org.springframework.web.bind.annotation.ModelAttribute;
import org.springframework.web.server.ResponseStatusException;

/** Fails as SHOP_FAILURE says, while the pool has a size that is valid but harmful. */
@ControllerAdvice(assignableTypes = Shop.class)
class Failures {
    private static final int HARMFUL_SIZE = 2;

    private final LiveProperties<PoolProperties> pool;
    private final AtomicLong requests = new AtomicLong();

    Failures(LiveProperties<PoolProperties> pool) {
        this.pool = pool;
    }

    @PostConstruct
    void failStart() {
        if (isDue("start")) {
            throw new IllegalStateException("the pool is too small");
        }
    }

    @ModelAttribute
    void failRequests() {
        if (isDue("requests") && requests.getAndIncrement() % 10 < 3) {
            throw new ResponseStatusException(HttpStatus.INTERNAL_SERVER_ERROR);
        }
    }

    @EventListener({ApplicationReadyEvent.class, ConfmanChangeEvent.class})
    void exit() {
        if (isDue("exit")) {
            System.exit(1);
        }
    }

    private boolean isDue(String failure) {
        return failure.equals(System.getenv("SHOP_FAILURE")) && pool.get().size() == HARMFUL_SIZE;
    }
}
