package confman.spring;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/**
 * Notes which properties the start and the creation of beans look up. An empty property source stands before the
 * imports for that. What Boot binds to a properties bean is left out, because {@link PropertiesBinder} knows it better.
 */
final class Reads implements InstantiationAwareBeanPostProcessor {
    static final String SOURCE = "confmanReads";

    /**
     * What has happened while the environment had certain imported properties.
     *
     * @param names the loose names that were looked up for good
     * @param singletons the beans that were created
     */
    record Period(Imported imported, Set<String> names, Set<String> singletons) {
        Period(Imported imported) {
            this(imported, ConcurrentHashMap.newKeySet(), ConcurrentHashMap.newKeySet());
        }
    }

    /** The loose names that a bean of the refresh scope has looked up, and the beans whose snapshots it has read. */
    private record RefreshBean(String name, Set<String> names, Set<String> snapshots) {}

    private final List<Period> periods = new CopyOnWriteArrayList<>();
    private final Map<String, RefreshBean> ofRefreshScope = new ConcurrentHashMap<>();

    // Both have a value only in a thread that is creating a bean, or has just done so.
    @SuppressWarnings("ThreadLocalUsage")
    private final ThreadLocal<Deque<String>> creating = new ThreadLocal<>();

    @SuppressWarnings("ThreadLocalUsage")
    private final ThreadLocal<Boolean> isBinding = new ThreadLocal<>();

    private volatile Period current;
    private volatile Thread startThread = Thread.currentThread();
    /** Null until the context has one. */
    private volatile ConfigurableListableBeanFactory factory;

    Reads(Imported first) {
        begin(first);
    }

    PropertySource<?> source() {
        return new MapPropertySource(SOURCE, Map.of()) {
            @Override
            public Object getProperty(String name) {
                note(name);
                return null;
            }
        };
    }

    void watch(ConfigurableListableBeanFactory beans) {
        factory = beans;
        beans.addBeanPostProcessor(this);
        // As a bean, a post-processor would count twice, and Spring would warn of each bean that it creates.
        ConfigurationPropertiesBindHandlerAdvisor advisor = Binding::new;
        beans.registerSingleton(Binding.class.getName(), advisor);
    }

    void endStart() {
        startThread = null;
    }

    /** The environment has these properties from now on. */
    void begin(Imported imported) {
        Period ended = current;
        current = new Period(imported);
        periods.add(current);
        boolean isOfStart = periods.size() <= 2;
        if (!isOfStart && ended.names().isEmpty() && ended.singletons().isEmpty()) {
            periods.remove(periods.size() - 2);
        }
    }

    /** The first one is that of the start. */
    List<Period> periods() {
        return periods;
    }

    /** The beans of the refresh scope that have read one of the properties, or a snapshot of one of the beans. */
    List<String> refreshBeansThatRead(List<Property> properties, Set<String> beans) {
        return ofRefreshScope.values().stream()
                .filter(reader -> !Collections.disjoint(reader.snapshots(), beans)
                        || properties.stream().anyMatch(property -> Names.isAtOrBelow(property.name(), reader.names())))
                .map(RefreshBean::name)
                .toList();
    }

    void noteSnapshot(String bean) {
        if (!ofRefreshScope.isEmpty()) {
            refreshBeansInCreation().forEach(reader -> reader.snapshots().add(bean));
        }
    }

    /** Spring calls this only for the first object of a bean. */
    @Override
    public Object postProcessBeforeInstantiation(Class<?> type, String name) {
        if (!factory.containsBeanDefinition(name)) {
            return null;
        }
        if (SpringCloud.isRefreshScoped(factory, name)) {
            ofRefreshScope.putIfAbsent(
                    name, new RefreshBean(name, ConcurrentHashMap.newKeySet(), ConcurrentHashMap.newKeySet()));
        } else if (factory.getMergedBeanDefinition(name).isSingleton()) {
            if (!isCreatingSingleton()) {
                creating.set(new ArrayDeque<>());
            }
            creating.get().push(name);
            current.singletons().add(name);
        }
        return null;
    }

    private void note(String name) {
        if (isBinding.get() != null) {
            return;
        }
        List<RefreshBean> readers = refreshBeansInCreation();
        readers.forEach(reader -> reader.names().add(Names.loose(name)));
        if (isCreatingSingleton() || (readers.isEmpty() && Thread.currentThread().equals(startThread))) {
            current.names().add(Names.loose(name));
        }
    }

    /** Outside the singletons, the factory answers for this thread alone. */
    private List<RefreshBean> refreshBeansInCreation() {
        return ofRefreshScope.values().stream().filter(bean -> factory.isCurrentlyInCreation(bean.name())).toList();
    }

    private boolean isCreatingSingleton() {
        Deque<String> begun = creating.get();
        while (begun != null && !begun.isEmpty()) {
            if (factory.isCurrentlyInCreation(begun.peek())) {
                return true;
            }
            begun.pop();
        }
        creating.remove();
        return false;
    }

    private final class Binding extends AbstractBindHandler {
        Binding(BindHandler parent) {
            super(parent);
        }

        @Override
        public <T> Bindable<T> onStart(ConfigurationPropertyName name, Bindable<T> target, BindContext context) {
            isBinding.set(true);
            return super.onStart(name, target, context);
        }

        @Override
        public Object onFailure(
                ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error)
                throws Exception {
            end(context);
            return super.onFailure(name, target, context, error);
        }

        @Override
        public void onFinish(ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result)
                throws Exception {
            end(context);
            super.onFinish(name, target, context, result);
        }

        private void end(BindContext context) {
            if (context.getDepth() == 0) {
                isBinding.remove();
            }
        }
    }
}
