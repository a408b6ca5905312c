package confman.spring;

import java.util.concurrent.CountDownLatch;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.event.EventListener;
import org.springframework.validation.annotation.Validated;

/** An application whose runner never returns. */
@EnableAutoConfiguration
@EnableConfigurationProperties(Worker.Jobs.class)
class Worker implements CommandLineRunner {
    @Validated
    @ConfigurationProperties("worker")
    record Jobs(int jobs) {}

    @Autowired
    LiveProperties<Jobs> jobs;

    @EventListener(ConfmanChangeEvent.class)
    void print() {
        System.out.println(jobs.get());
    }

    @Override
    public void run(String... arguments) throws InterruptedException {
        new CountDownLatch(1).await();
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Worker.class, arguments);
    }
}
