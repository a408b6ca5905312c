/**
 * Makes a namespace a property source of Spring Boot: {@code spring.config.import=confman:shop/prod}.
 *
 * <p>{@code ConfmanConfigData} marks the place of each import, and {@code StartListener} fills it from {@code Imports}.
 * Once the context has started, {@code Updates} tries each change on copies of the beans, and then applies it.
 *
 * <p>One jar runs on Boot 3.5 and 4. So it must not name a class that has moved, like the bootstrap registry,
 * {@code EnvironmentPostProcessor} or {@code HealthIndicator}.
 */
package confman.spring;
