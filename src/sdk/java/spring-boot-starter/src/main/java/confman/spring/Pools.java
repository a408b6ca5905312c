package confman.spring;

import com.zaxxer.hikari.HikariDataSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/** The connection pools that follow their passwords and sizes. Without Hikari, there are none. */
final class Pools {
    private static final boolean HAS_HIKARI =
            ClassUtils.isPresent("com.zaxxer.hikari.HikariDataSource", Pools.class.getClassLoader());

    private final ConfigurableListableBeanFactory factory;
    private final PropertiesBeans beans;
    private final HikariPool.Listener listener;
    private final Map<String, HikariPool> byBean = new ConcurrentHashMap<>();

    Pools(ConfigurableListableBeanFactory factory, PropertiesBeans beans, HikariPool.Listener listener) {
        this.factory = factory;
        this.beans = beans;
        this.listener = listener;
    }

    /** Finds the pools that are new. They have the values of this revision. */
    void discover(Revision running) {
        if (!HAS_HIKARI) {
            return;
        }
        Map<String, String> prefixes = beans.prefixes();
        for (String name : factory.getSingletonNames()) {
            if (!byBean.containsKey(name) && factory.containsSingleton(name)) {
                Object bean = PropertiesBeans.withoutProxies(factory.getSingleton(name));
                if (bean instanceof HikariDataSource pool) {
                    Optional<String> own = Optional.ofNullable(prefixes.get(name));
                    List<String> all =
                            Stream.concat(own.stream(), connectionPrefixes(name, prefixes).stream()).toList();
                    byBean.put(name, new HikariPool(pool, own, all, running, listener));
                }
            }
        }
    }

    /** The snapshots are the bound copies of the properties beans that the change touches. */
    void apply(Change change, Map<String, Object> snapshots) {
        discover(change.before);
        byBean.forEach((name, pool) -> {
            if (snapshots.containsKey(name)) {
                pool.resize(snapshots.get(name));
            }
            pool.logIn(change);
        });
    }

    void tryUnused() {
        byBean.values().forEach(HikariPool::tryIfUnused);
    }

    boolean follows(String name) {
        return byBean.values().stream().anyMatch(pool -> pool.follows(name));
    }

    /** The properties with which no connection has opened yet. */
    List<Property> untried() {
        return byBean.values().stream().flatMap(pool -> pool.untried().stream()).toList();
    }

    void stop() {
        byBean.values().forEach(HikariPool::stop);
    }

    /** The prefixes of the {@code DataSourceProperties} that a pool is made from, like {@code spring.datasource}. */
    private List<String> connectionPrefixes(String pool, Map<String, String> prefixes) {
        List<String> used = new ArrayList<>(List.of(factory.getDependenciesForBean(pool)));
        // Boot puts its connection details between the two.
        List.copyOf(used).forEach(name -> used.addAll(List.of(factory.getDependenciesForBean(name))));
        return used.stream()
                .filter(name -> prefixes.containsKey(name) && isConnection(factory.getType(name)))
                .map(prefixes::get)
                .distinct()
                .toList();
    }

    /** Boot 4 has moved the class. */
    private static boolean isConnection(Class<?> type) {
        return type != null && type.getSimpleName().equals("DataSourceProperties");
    }
}
