package confman.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.springframework.aop.SpringProxy;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.CollectionFactory;
import org.springframework.core.env.Environment;
import org.springframework.objenesis.SpringObjenesis;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Copies a properties bean field by field, so that binding the copy cannot change the original. */
final class Copier {
    private static final SpringObjenesis OBJENESIS = new SpringObjenesis();

    /** Properties are not nested this deeply. It ends the walk into a client or a mapper that a bean has created. */
    private static final int DEPTH_MAX = 12;

    private static final List<Class<?>> SHARED_TYPES =
            List.of(Enum.class, ClassLoader.class, BeanFactory.class, Environment.class, SpringProxy.class, Log.class);

    /** Other beans stand for themselves. */
    private final IdentityHashMap<Object, Object> copies = new IdentityHashMap<>();

    private int depth;

    Copier(ConfigurableListableBeanFactory factory) {
        singletons(factory).forEach(bean -> copies.put(bean, bean));
    }

    /** Only the finished beans. Asking for another one would count as a circular reference. */
    static Stream<Object> singletons(ConfigurableListableBeanFactory factory) {
        return Stream.of(factory.getSingletonNames()).filter(factory::containsSingleton).map(factory::getSingleton);
    }

    Object copy(Object bean) {
        boolean isPlain = !(bean instanceof Map || bean instanceof Collection || isValue(bean.getClass()));
        return isPlain ? copyFields(bean) : copyByType(bean);
    }

    private Object copyMember(Object value) {
        if (value == null || depth == DEPTH_MAX || isShared(value)) {
            return value;
        }
        if (!copies.containsKey(value)) {
            depth++;
            try {
                copies.put(value, copyByType(value));
            } catch (RuntimeException | LinkageError notCopyable) {
                // A part of some library must not fail the start.
                copies.put(value, value);
            }
            depth--;
        }
        return copies.get(value);
    }

    private Object copyByType(Object value) {
        if (value instanceof Map<?, ?> map) {
            return copyMap(map);
        } else if (value instanceof Collection<?> collection) {
            return copyCollection(collection);
        } else if (value instanceof AtomicReference<?> atomic) {
            return new AtomicReference<>(copyMember(atomic.get()));
        } else if (value instanceof AtomicInteger atomic) {
            return new AtomicInteger(atomic.get());
        } else if (value instanceof AtomicLong atomic) {
            return new AtomicLong(atomic.get());
        } else if (value instanceof AtomicBoolean atomic) {
            return new AtomicBoolean(atomic.get());
        }
        boolean isOpen = !isValue(value.getClass()) && fieldsOf(value).allMatch(Field::trySetAccessible);
        return isOpen ? copyFields(value) : value;
    }

    @SuppressWarnings("ReferenceEquality")
    private Object copyFields(Object original) {
        Object copy = OBJENESIS.getInstantiatorOf(original.getClass()).newInstance();
        copies.put(original, copy);
        boolean isImmutable = true;
        for (Field field : fieldsOf(original).filter(Field::trySetAccessible).toList()) {
            Object value = ReflectionUtils.getField(field, original);
            Object copied = copyMember(value);
            ReflectionUtils.setField(field, copy, field.getType().isInstance(copied) ? copied : value);
            isImmutable &= Modifier.isFinal(field.getModifiers()) && copied == value;
        }
        // Constants keep their identity.
        return isImmutable && depth > 0 ? original : copy;
    }

    @SuppressWarnings("unchecked")
    private Object copyMap(Map<?, ?> map) {
        boolean hasOrder = map instanceof TreeMap || map instanceof EnumMap;
        Map<Object, Object> copy = !hasOrder && ClassUtils.hasConstructor(map.getClass())
                ? (Map<Object, Object>) BeanUtils.instantiateClass(map.getClass())
                : CollectionFactory.createApproximateMap(map, map.size());
        map.forEach((key, value) -> copy.put(key, copyMember(value)));
        return copy;
    }

    @SuppressWarnings("unchecked")
    private Object copyCollection(Collection<?> collection) {
        Collection<Object> copy = !(collection instanceof TreeSet) && ClassUtils.hasConstructor(collection.getClass())
                ? (Collection<Object>) BeanUtils.instantiateClass(collection.getClass())
                : CollectionFactory.createApproximateCollection(collection, collection.size());
        // The binder replaces the items of a collection, and never changes one.
        copy.addAll(collection);
        return copy;
    }

    private static boolean isShared(Object value) {
        return value.getClass().getSimpleName().endsWith("Logger")
                || SHARED_TYPES.stream().anyMatch(type -> type.isInstance(value));
    }

    /** The remaining classes of the JDK count as values, as do arrays, records and lambdas. */
    private static boolean isValue(Class<?> type) {
        return type.getName().startsWith("java.") || type.isArray() || type.isRecord() || type.isHidden();
    }

    private static Stream<Field> fieldsOf(Object value) {
        List<Field> fields = new ArrayList<>();
        ReflectionUtils.doWithFields(value.getClass(), fields::add, field -> !Modifier.isStatic(field.getModifiers()));
        return fields.stream();
    }
}
