package confman;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads values as people write them. An invalid text causes an unchecked exception, which may quote it. */
final class Scalars {
    private static final Pattern DURATION_PART = Pattern.compile("\\G([0-9]+(?:\\.[0-9]+)?) ?([a-zµ]+) ?");

    private Scalars() {}

    static boolean parseBoolean(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "true", "yes", "on", "1" -> true;
            case "false", "no", "off", "0" -> false;
            default -> throw new IllegalArgumentException("invalid boolean");
        };
    }

    static double parseDouble(String text) {
        // Double.parseDouble would accept "NaN", and take the duration "30d" for 30.
        double number = new BigDecimal(text).doubleValue();
        if (Double.isInfinite(number)) {
            throw new IllegalArgumentException("number out of range");
        }
        return number;
    }

    static List<String> parseList(String text) {
        return Stream.of(text.split(",")).map(String::strip).filter(item -> !item.isEmpty()).toList();
    }

    static Duration parseDuration(String text) {
        if (text.startsWith("P")) {
            return Duration.parse(text);
        }
        Duration sum = Duration.ZERO;
        Matcher part = DURATION_PART.matcher(text);
        while (part.find()) {
            var unitNanos = BigDecimal.valueOf(unit(part.group(2)).getDuration().toNanos());
            sum = sum.plusNanos(new BigDecimal(part.group(1)).multiply(unitNanos).longValueExact());
            if (part.end() == text.length()) {
                return sum;
            }
        }
        throw new IllegalArgumentException("invalid duration");
    }

    private static ChronoUnit unit(String symbol) {
        return switch (symbol) {
            case "ns" -> ChronoUnit.NANOS;
            case "us", "µs" -> ChronoUnit.MICROS;
            case "ms" -> ChronoUnit.MILLIS;
            case "s" -> ChronoUnit.SECONDS;
            case "m" -> ChronoUnit.MINUTES;
            case "h" -> ChronoUnit.HOURS;
            case "d" -> ChronoUnit.DAYS;
            default -> throw new IllegalArgumentException("invalid unit");
        };
    }
}
