package shop;

import confman.spring.LiveProperties;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationPropertiesScan;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** The service of the guide. */
@SpringBootApplication
@ConfigurationPropertiesScan
@RestController
public class Shop {
    private final LiveProperties<PoolProperties> pool;

    Shop(LiveProperties<PoolProperties> pool) {
        this.pool = pool;
    }

    @GetMapping("/")
    Map<String, PoolProperties> settings() {
        return Map.of("pool", pool.get());
    }

    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }
}
