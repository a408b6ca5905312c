package confman.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Parameter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.Bean;
import org.springframework.core.MethodParameter;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Checks each {@code @Value}. A broken one would fail a bean in the refresh scope now, and any other at a restart. */
final class ValueAnnotations {
    private final ConfigurableListableBeanFactory factory;
    private final List<Use> uses = new ArrayList<>();

    private record Use(String bean, String expression, TypeDescriptor type) {}

    ValueAnnotations(ConfigurableListableBeanFactory factory) {
        this.factory = factory;
        for (String bean : factory.getBeanDefinitionNames()) {
            try {
                scan(bean);
            } catch (IllegalStateException | LinkageError ignored) {
                // The class names a library that is absent, so Spring cannot inject into it either.
            }
        }
    }

    void check(Change change) {
        for (Use use : uses) {
            Revision.Resolved resolved = change.after.resolve(use.expression());
            boolean isChanged = !resolved.equals(change.before.resolve(use.expression()));
            // If the running value fails too, Spring injects it in a way that this class does not know.
            if (isChanged && !fits(use, change.after) && fits(use, change.before)) {
                String type = use.type().getType().getSimpleName();
                throw change.misfit(resolved.inputs(), "a @Value of the bean " + use.bean() + " gets no " + type);
            }
        }
    }

    private boolean fits(Use use, Revision revision) {
        try {
            String text = revision.resolveRequired(use.expression());
            // An expression can have side effects, so it is not evaluated.
            if (!text.contains("#{")) {
                factory.getTypeConverter().convertIfNecessary(text, use.type().getType(), use.type());
            }
            return true;
        } catch (RuntimeException misfit) {
            return false;
        }
    }

    private void scan(String bean) {
        if (factory.getMergedBeanDefinition(bean) instanceof RootBeanDefinition definition
                && definition.getResolvedFactoryMethod() != null) {
            scanParameters(bean, definition.getResolvedFactoryMethod());
        }
        Class<?> type = factory.getType(bean, false);
        if (type == null) {
            return;
        }
        Class<?> userClass = ClassUtils.getUserClass(type);
        ReflectionUtils.doWithFields(
                userClass, field -> add(bean, valueOf(field), () -> new TypeDescriptor(field)));
        ReflectionUtils.doWithMethods(
                userClass, method -> scanParameters(bean, method), method -> !method.isAnnotationPresent(Bean.class));
        for (Constructor<?> constructor : userClass.getDeclaredConstructors()) {
            scanParameters(bean, constructor);
        }
    }

    private void scanParameters(String bean, Executable executable) {
        for (Parameter parameter : executable.getParameters()) {
            Value own = valueOf(parameter);
            Value value = own != null ? own : valueOf(executable);
            add(bean, value, () -> new TypeDescriptor(MethodParameter.forParameter(parameter)));
        }
    }

    private static Value valueOf(AnnotatedElement element) {
        return element.getAnnotation(Value.class);
    }

    private void add(String bean, Value value, Supplier<TypeDescriptor> type) {
        if (value != null) {
            uses.add(new Use(bean, value.value(), type.get()));
        }
    }
}
