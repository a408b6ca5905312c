package confman.spring;

import jakarta.validation.constraints.Min;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.validation.annotation.Validated;

/** A properties bean with setters, and with members that have none. */
@Validated
@ConfigurationProperties("pool")
class Pool {
    @Min(1)
    private int size = 10;

    private String userName;
    private List<String> hosts = new ArrayList<>(List.of("default"));
    private final Map<String, Integer> weights = new LinkedHashMap<>(Map.of("default", 1));
    private final Retry retry = new Retry();

    /** Each call of {@link #setSize} on this object. */
    final List<Integer> sizes = new CopyOnWriteArrayList<>();

    public int getSize() {
        return size;
    }

    public void setSize(int size) {
        this.size = size;
        sizes.add(size);
    }

    public String getUserName() {
        return userName;
    }

    public void setUserName(String userName) {
        this.userName = userName.strip();
    }

    public List<String> getHosts() {
        return hosts;
    }

    public void setHosts(List<String> hosts) {
        this.hosts = hosts;
    }

    public Map<String, Integer> getWeights() {
        return weights;
    }

    public Retry getRetry() {
        return retry;
    }

    static class Retry {
        private Duration pause = Duration.ofSeconds(1);

        Duration getPause() {
            return pause;
        }

        void setPause(Duration pause) {
            this.pause = pause;
        }
    }

    @EnableConfigurationProperties(Pool.class)
    static class Application {
        @Autowired
        LiveProperties<Pool> live;
    }
}
