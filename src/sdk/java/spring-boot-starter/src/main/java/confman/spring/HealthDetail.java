package confman.spring;

import confman.Status;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.util.ClassUtils;

/**
 * The health indicator. It is always up: the application has good values, and an outage of Confman must not take a
 * fleet out of service. Boot 4 has moved the interface, so a proxy implements the one that is present.
 */
final class HealthDetail implements FactoryBean<Object>, InvocationHandler {
    private static final ClassLoader LOADER = HealthDetail.class.getClassLoader();
    private static final Optional<String> INDICATOR = Stream.of(
                    "org.springframework.boot.health.contributor.HealthIndicator",
                    "org.springframework.boot.actuate.health.HealthIndicator")
            .filter(name -> ClassUtils.isPresent(name, LOADER))
            .findFirst();

    private final ObjectProvider<ConfmanInstance> instance;

    HealthDetail(ObjectProvider<ConfmanInstance> instance) {
        this.instance = instance;
    }

    @Override
    public Class<?> getObjectType() {
        return ClassUtils.resolveClassName(INDICATOR.orElseThrow(), LOADER);
    }

    @Override
    public Object getObject() {
        return Proxy.newProxyInstance(LOADER, new Class<?>[] {getObjectType()}, this);
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.isDefault()) {
            return InvocationHandler.invokeDefault(proxy, method, arguments);
        }
        return switch (method.getName()) {
            case "health" -> up(method.getReturnType());
            case "equals" -> proxy == arguments[0];
            default -> method.invoke(this, arguments);
        };
    }

    private Object up(Class<?> health) throws ReflectiveOperationException {
        Map<String, Object> details = new TreeMap<>();
        ConfmanInstance own = instance.getObject();
        own.status()
                .forEach((namespace, status) -> details.put(namespace, describe(status, own.needsRestart(namespace))));
        Object builder = health.getMethod("up").invoke(null);
        builder.getClass().getMethod("withDetails", Map.class).invoke(builder, details);
        return builder.getClass().getMethod("build").invoke(builder);
    }

    private static Map<String, Object> describe(Status status, List<String> needsRestart) {
        Map<String, Object> detail = new LinkedHashMap<>();
        detail.put("current", status.current());
        detail.put("source", status.source().toString());
        detail.put("revision", status.revision());
        status.rollout().ifPresent(rollout -> detail.put("rollout", rollout));
        status.error().ifPresent(error -> detail.put("error", error.getMessage()));
        if (!needsRestart.isEmpty()) {
            detail.put("needsRestart", needsRestart);
        }
        return detail;
    }

    static final class IsSupported implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return INDICATOR.isPresent();
        }
    }
}
