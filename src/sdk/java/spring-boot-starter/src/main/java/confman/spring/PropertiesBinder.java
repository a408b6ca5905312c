package confman.spring;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.StreamSupport;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.ConfigurationPropertiesBinding;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.bind.handler.IgnoreErrorsBindHandler;
import org.springframework.boot.context.properties.bind.handler.IgnoreTopLevelConverterNotFoundBindHandler;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.bind.validation.ValidationBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.validation.MessageInterpolatorFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.convert.ConversionService;
import org.springframework.core.convert.TypeDescriptor;
import org.springframework.core.convert.converter.ConditionalGenericConverter;
import org.springframework.core.convert.support.DefaultConversionService;
import org.springframework.format.support.FormattingConversionService;
import org.springframework.util.ClassUtils;
import org.springframework.util.function.SingletonSupplier;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/**
 * Binds and validates {@code @ConfigurationProperties} against a revision. It follows Boot's
 * {@code ConfigurationPropertiesBinder}, which is not public, and reads only the real environment.
 */
final class PropertiesBinder {
    private final ConfigurableApplicationContext context;
    private final Supplier<List<ConversionService>> conversionServices = SingletonSupplier.of(this::findConverters);
    private final Supplier<Validator> constraints = SingletonSupplier.of(this::createConstraintValidator);

    /**
     * A new object with the values of a revision.
     *
     * @param inputs the text of each property that it has used
     * @param results what was passed to the setter of each name
     */
    record Bound(
            Object value,
            Map<ConfigurationPropertyName, String> inputs,
            Map<ConfigurationPropertyName, Object> results) {}

    PropertiesBinder(ConfigurableApplicationContext context) {
        this.context = context;
    }

    /** Throws a {@code BindException} if a start would. */
    Bound bind(Bindable<?> target, Revision revision) {
        ConfigurationProperties annotation = target.getAnnotation(ConfigurationProperties.class);
        Recorder recorder = new Recorder(revision);
        BindHandler handler = new IgnoreTopLevelConverterNotFoundBindHandler(recorder);
        if (annotation.ignoreInvalidFields()) {
            handler = new IgnoreErrorsBindHandler(handler);
        }
        if (!annotation.ignoreUnknownFields()) {
            // The properties of a skipped bean would look unknown.
            var filter = new UnboundElementsSourceFilter().andThen(isChecked -> isChecked && !recorder.hasSkipped);
            handler = new NoUnboundElementsBindHandler(handler, filter);
        }
        List<Validator> validators = validators(target);
        if (!validators.isEmpty()) {
            handler = new ValidationBindHandler(handler, validators.toArray(Validator[]::new));
        }
        handler = advised(handler);

        Binder binder = binder(revision);
        if (target.getValue() == null) {
            return recorder.bound(binder.bindOrCreate(annotation.prefix(), target, handler));
        }
        binder.bind(annotation.prefix(), target, handler);
        return recorder.bound(target.getValue().get());
    }

    /** The inputs of the running values. Those may no longer be valid, like the path of a deleted file. */
    Map<ConfigurationPropertyName, String> inputs(Bindable<?> target, Revision revision) {
        Recorder recorder = new Recorder(revision);
        String prefix = target.getAnnotation(ConfigurationProperties.class).prefix();
        binder(revision).bind(prefix, target, advised(new IgnoreErrorsBindHandler(recorder)));
        return recorder.inputs;
    }

    /** The names that are new, changed or gone. */
    static Set<ConfigurationPropertyName> difference(
            Map<ConfigurationPropertyName, String> before, Map<ConfigurationPropertyName, String> after) {
        Set<ConfigurationPropertyName> changed = new LinkedHashSet<>(after.keySet());
        changed.addAll(before.keySet());
        changed.removeIf(name -> Objects.equals(before.get(name), after.get(name)));
        return changed;
    }

    Binder binder(Revision revision) {
        return new Binder(
                ConfigurationPropertySources.from(revision.sources()),
                new PropertySourcesPlaceholdersResolver(revision.sources()),
                conversionServices.get(),
                context.getBeanFactory()::copyRegisteredEditorsTo,
                null,
                null);
    }

    private static boolean hasPropertiesBelow(ConfigurationPropertyName name, BindContext context) {
        return StreamSupport.stream(context.getSources().spliterator(), false)
                .anyMatch(source -> source.containsDescendantOf(name) == ConfigurationPropertyState.PRESENT);
    }

    /** A copy shares the beans that were injected into it. Binding one would give it values that are not checked. */
    @SuppressWarnings("ReferenceEquality")
    private boolean isRunningBean(Bindable<?> target) {
        Object value;
        try {
            value = target.getValue() == null ? null : target.getValue().get();
        } catch (IllegalStateException getterFailed) {
            // The binder decides whether it needs this getter.
            return false;
        }
        boolean isMutable = value != null && !(value instanceof Record);
        return isMutable && Copier.singletons(context.getBeanFactory()).anyMatch(bean -> bean == value);
    }

    private BindHandler advised(BindHandler handler) {
        BindHandler advised = handler;
        var advisors = context.getBeanProvider(ConfigurationPropertiesBindHandlerAdvisor.class);
        for (ConfigurationPropertiesBindHandlerAdvisor advisor : advisors.orderedStream().toList()) {
            advised = advisor.apply(advised);
        }
        return advised;
    }

    private List<Validator> validators(Bindable<?> target) {
        Class<?> type = target.getType().toClass();
        List<Validator> validators = new ArrayList<>();
        if (context.containsBean(EnableConfigurationProperties.VALIDATOR_BEAN_NAME)) {
            validators.add(context.getBean(EnableConfigurationProperties.VALIDATOR_BEAN_NAME, Validator.class));
        }
        if (target.getAnnotation(Validated.class) != null
                && ClassUtils.isPresent("jakarta.validation.Validator", context.getClassLoader())) {
            validators.add(Validator.forType(type, constraints.get()::validate));
        }
        if (target.getValue() != null && target.getValue().get() instanceof Validator self) {
            validators.add(self);
        } else if (Validator.class.isAssignableFrom(type)) {
            validators.add(Validator.forType(type, (self, errors) -> ((Validator) self).validate(self, errors)));
        }
        return validators;
    }

    private Validator createConstraintValidator() {
        return Constraints.validator(context);
    }

    private List<ConversionService> findConverters() {
        ConfigurableListableBeanFactory beans = context.getBeanFactory();
        String custom = ConfigurableApplicationContext.CONVERSION_SERVICE_BEAN_NAME;
        if (beans.containsBean(custom) && beans.isTypeMatch(custom, ConversionService.class)) {
            return List.of(beans.getBean(custom, ConversionService.class));
        }
        List<ConversionService> services = new ArrayList<>();
        if (beans.getConversionService() != null) {
            services.add(beans.getConversionService());
        }
        FormattingConversionService qualified = new FormattingConversionService();
        DefaultConversionService.addCollectionConverters(qualified);
        qualified.addConverter(new TextConverter(qualified));
        if (!ApplicationConversionService.addBeans(qualified, beans, ConfigurationPropertiesBinding.VALUE).isEmpty()) {
            services.add(0, qualified);
            services.add(ApplicationConversionService.getSharedInstance());
        }
        return List.copyOf(services);
    }

    /** A class of its own, because Bean Validation can be absent. */
    private static final class Constraints {
        static Validator validator(ApplicationContext context) {
            LocalValidatorFactoryBean validator = new LocalValidatorFactoryBean();
            validator.setApplicationContext(context);
            validator.setMessageInterpolator(new MessageInterpolatorFactory(context).getObject());
            validator.afterPropertiesSet();
            return validator;
        }
    }

    /** Lets the converters of strings take the values of a config tree, which are other character sequences. */
    private record TextConverter(ConversionService strings) implements ConditionalGenericConverter {
        @Override
        public Set<ConvertiblePair> getConvertibleTypes() {
            return Set.of(new ConvertiblePair(CharSequence.class, Object.class));
        }

        @Override
        public boolean matches(TypeDescriptor from, TypeDescriptor to) {
            return from.getType() != String.class && strings.canConvert(TypeDescriptor.valueOf(String.class), to);
        }

        @Override
        public Object convert(Object text, TypeDescriptor from, TypeDescriptor to) {
            return strings.convert(text.toString(), TypeDescriptor.valueOf(String.class), to);
        }
    }

    private final class Recorder implements BindHandler {
        private final Revision revision;
        private final Map<ConfigurationPropertyName, String> inputs = new LinkedHashMap<>();
        private final Map<ConfigurationPropertyName, Object> results = new HashMap<>();
        private boolean hasSkipped;

        Recorder(Revision revision) {
            this.revision = revision;
        }

        Bound bound(Object value) {
            return new Bound(value, inputs, results);
        }

        @Override
        public <T> Bindable<T> onStart(ConfigurationPropertyName name, Bindable<T> target, BindContext context) {
            if (context.getDepth() > 0 && hasPropertiesBelow(name, context) && isRunningBean(target)) {
                hasSkipped = true;
                return null;
            }
            // As in Boot, a property pool beside pool.size is not converted to the whole object.
            Class<?> type = target.getType().toClass();
            boolean isRoot = MergedAnnotations.from(type).isPresent(ConfigurationProperties.class);
            return isRoot ? target.withBindRestrictions(Bindable.BindRestriction.NO_DIRECT_PROPERTY) : target;
        }

        @Override
        public Object onSuccess(
                ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
            ConfigurationProperty property = context.getConfigurationProperty();
            if (property != null) {
                inputs.put(property.getName(), revision.resolve(property.getValue()).text());
            }
            return result;
        }

        @Override
        public void onFinish(ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
            if (result != null) {
                results.put(name, result);
            }
        }
    }
}
