package confman.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.bind.Name;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/** One property of a class. Like Boot's binder, it also takes methods that are not public, and {@code @Name}. */
final class Accessor {
    // Each of them can be null.
    private final Field field;
    private final Method getter;
    private final Method setter;

    Accessor(Class<?> type, String property) {
        List<Field> fields = new ArrayList<>();
        ReflectionUtils.doWithFields(type, fields::add, candidate -> isFieldOf(candidate, property));
        field = fields.stream().filter(Field::trySetAccessible).findFirst().orElse(null);

        String name = field == null ? property : Names.loose(field.getName());
        getter = Stream.concat(methods(type, "get" + name, 0), methods(type, "is" + name, 0))
                .findFirst()
                .orElse(null);
        setter = methods(type, "set" + name, 1).max(Comparator.comparing(this::matchesGetter)).orElse(null);
    }

    Object get(Object bean) {
        return getter != null ? ReflectionUtils.invokeMethod(getter, bean) : ReflectionUtils.getField(field, bean);
    }

    /**
     * Gives the bean the value that its copy already has. Returns false if the property cannot be written. Throws an
     * exception if the setter refuses or ignores the value.
     *
     * @param isDefault whether the value is the default of the class. A start does not call the setter with that.
     */
    boolean set(Object bean, Object value, Object copy, boolean isDefault) {
        if (setter == null) {
            return copyField(bean, copy);
        }
        Map<Field, Object> before = field == null ? simpleFields(bean) : Map.of();
        try {
            ReflectionUtils.invokeMethod(setter, bean, new Object[] {value});
        } catch (NullPointerException | IllegalArgumentException refusal) {
            // Readers get the default. Only a restart undoes what else the setter has done with the old value.
            if (isDefault) {
                copyField(bean, copy);
            }
            throw refusal;
        }
        // If no field has the name of the property, those that the setter has written stand for it.
        before.forEach((other, old) -> {
            if (!Objects.equals(old, ReflectionUtils.getField(other, bean))) {
                ReflectionUtils.setField(other, bean, ReflectionUtils.getField(other, copy));
            }
        });
        // A setter that appends to a collection, or converts a default again, ends elsewhere than a fresh start.
        if ((isDefault || value instanceof Collection || value instanceof Map) && differs(bean, copy)) {
            copyField(bean, copy);
        }
        Assert.state(!differs(bean, copy), "the setter ignores the value");
        return true;
    }

    private boolean differs(Object bean, Object copy) {
        if (field == null && getter == null) {
            return false;
        }
        Object wanted = field == null ? get(copy) : ReflectionUtils.getField(field, copy);
        Object running = field == null ? get(bean) : ReflectionUtils.getField(field, bean);
        Class<?> type = field == null ? getter.getReturnType() : field.getType();
        boolean isAggregate = field != null && (wanted instanceof Collection || wanted instanceof Map);
        return (isAggregate || BeanUtils.isSimpleValueType(type)) && !Objects.equals(wanted, running);
    }

    private boolean copyField(Object bean, Object copy) {
        if (field != null) {
            ReflectionUtils.setField(field, bean, ReflectionUtils.getField(field, copy));
        }
        return field != null;
    }

    private boolean matchesGetter(Method candidate) {
        return getter != null && getter.getReturnType() == candidate.getParameterTypes()[0];
    }

    private static Map<Field, Object> simpleFields(Object bean) {
        Map<Field, Object> values = new HashMap<>();
        ReflectionUtils.doWithFields(
                bean.getClass(),
                field -> values.put(field, field.get(bean)),
                field -> BeanUtils.isSimpleValueType(field.getType()) && field.trySetAccessible());
        return values;
    }

    private static boolean isFieldOf(Field field, String property) {
        Name alias = field.getAnnotation(Name.class);
        String name = alias == null ? field.getName() : alias.value();
        return !Modifier.isStatic(field.getModifiers()) && Names.loose(name).equals(property);
    }

    private static Stream<Method> methods(Class<?> type, String looseName, int parameterCount) {
        return Stream.of(ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS))
                .filter(method -> (method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC)) == 0)
                .filter(method -> method.getParameterCount() == parameterCount)
                .filter(method -> Names.loose(method.getName()).equals(looseName))
                .filter(Method::trySetAccessible);
    }
}
