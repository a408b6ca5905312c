package confman;

import static java.util.Objects.requireNonNull;

import confman.ConfmanException.Kind;
import java.util.List;

/** Turns an update into the value of the application. Each failure is a {@link ConfmanException}. */
record Decoder<T>(Parser<T> parser, boolean flat) {
    Decoder {
        requireNonNull(parser);
    }

    Values values(Update update) {
        if (update.problem() != null) {
            throw update.problem();
        }
        return new Values(update.content().entries(), flat);
    }

    T parse(Values values) {
        try {
            return requireNonNull(parser.parse(values), "the parser has returned null");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ConfmanException.misfit(null, "the parser was interrupted");
        } catch (Throwable e) {
            // A value can cause an Error too, like a failed assertion or a stack overflow.
            throw refusal(e, values.entries());
        }
    }

    private static ConfmanException refusal(Throwable cause, List<Entry> entries) {
        if (cause instanceof ConfmanException error && error.kind() == Kind.MISFIT) {
            return ConfmanException.misfit(error.key().orElse(null), Secrets.mask(error.reason(), entries));
        }
        return ConfmanException.foreign(Kind.MISFIT, "the entries do not fit", cause, Secrets.areAmong(entries));
    }
}
