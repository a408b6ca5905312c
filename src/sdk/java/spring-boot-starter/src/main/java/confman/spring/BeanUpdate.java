package confman.spring;

import java.lang.invoke.VarHandle;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.context.properties.bind.BindConstructorProvider;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;

/**
 * Moves the changed properties from a bound copy into a running bean. Each gets its final value in one step, and the
 * others are not touched. Binding the bean itself would keep deleted keys, and modify collections that are in use.
 */
final class BeanUpdate {
    private static final Log log = LogFactory.getLog(BeanUpdate.class);

    private final int prefixLength;
    private final PropertiesBinder.Bound after;
    private final Set<ConfigurationPropertyName> changed = new LinkedHashSet<>();
    private final Set<ConfigurationPropertyName> written = new HashSet<>();

    BeanUpdate(String prefix, Map<ConfigurationPropertyName, String> before, PropertiesBinder.Bound after) {
        this.prefixLength = ConfigurationPropertyName.of(prefix).getNumberOfElements();
        this.after = after;
        changed.addAll(after.inputs().keySet());
        changed.addAll(before.keySet());
        changed.removeIf(name -> Objects.equals(before.get(name), after.inputs().get(name)));
    }

    void applyTo(Object bean) {
        // Most beans have no volatile fields. Their readers must still never see a half-built value.
        VarHandle.releaseFence();
        for (ConfigurationPropertyName name : changed) {
            try {
                move(name, prefixLength, bean, after.value());
            } catch (RuntimeException quotesTheValue) {
                log.warn(name + " needs a restart: the running " + bean.getClass().getName() + " refuses it ("
                        + quotesTheValue.getClass().getSimpleName() + ")");
            }
        }
    }

    /** Descends along the name, until it meets a value that is replaced whole. */
    private void move(ConfigurationPropertyName name, int depth, Object running, Object copy) {
        if (isAggregate(running)) {
            if (written.add(name.chop(depth))) {
                refill(running, copy);
            }
            return;
        }
        ConfigurationPropertyName path = name.chop(depth + 1);
        if (written.contains(path)) {
            return;
        }
        Accessor accessor = new Accessor(copy.getClass(), path.getLastElement(ConfigurationPropertyName.Form.UNIFORM));
        Object value = after.results().containsKey(path) ? after.results().get(path) : accessor.get(copy);
        boolean isWhole = path.equals(name) || !canMerge(accessor.get(running), value);
        if (isWhole && accessor.set(running, value, copy)) {
            written.add(path);
        } else {
            move(name, depth + 1, accessor.get(running), value);
        }
    }

    /** A nested object with setters stays the same object, because other beans may hold it. */
    private static boolean canMerge(Object running, Object value) {
        return running != null
                && value != null
                && running.getClass() == value.getClass()
                && !isAggregate(value)
                && !value.getClass().isArray()
                && BindConstructorProvider.DEFAULT.getBindConstructor(value.getClass(), false) == null;
    }

    private static boolean isAggregate(Object value) {
        return value instanceof Map || value instanceof Collection;
    }

    /** The last resort, for a collection that is itself the bean, or has neither a setter nor a field. */
    @SuppressWarnings("unchecked")
    private static void refill(Object running, Object copy) {
        if (copy instanceof Map<?, ?> entries) {
            Map<Object, Object> map = (Map<Object, Object>) running;
            map.putAll(entries);
            map.keySet().retainAll(entries.keySet());
        } else {
            Collection<Object> collection = (Collection<Object>) running;
            collection.clear();
            collection.addAll((Collection<?>) copy);
        }
    }
}
