package confman.spring;

import java.util.Collections;
import java.util.Set;
import java.util.TreeSet;
import org.springframework.context.ApplicationEvent;

/** Published once for each change, after the environment and the beans have the new values. */
public final class ConfmanChangeEvent extends ApplicationEvent {
    private static final long serialVersionUID = 1;

    private final TreeSet<String> keys;

    /** Creates an event of the application context {@code source}. */
    public ConfmanChangeEvent(Object source, Set<String> keys) {
        super(source);
        this.keys = new TreeSet<>(keys);
    }

    /** Returns the sorted names of the imported properties that were added, changed or deleted. */
    public Set<String> getKeys() {
        return Collections.unmodifiableSet(keys);
    }
}
