package confman.spring;

import confman.ConfmanException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.validation.BindValidationException;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.util.ClassUtils;
import org.springframework.validation.FieldError;
import org.springframework.validation.ObjectError;

/** The step from one revision to the next: what it touches, and which entry is to blame for an error. */
final class Change {
    final Revision before;
    final Revision after;

    private final List<Property> imported;

    /** Also has the local properties whose placeholders lead to a changed one. */
    private final List<Revision.Resolved> touched = new ArrayList<>();

    Change(Revision before, Revision after) {
        this.before = before;
        this.after = after;
        this.imported = after.imported().changesSince(before.imported());
        touched.addAll(after.without(before));
        touched.addAll(before.without(after));
    }

    Set<String> keys() {
        return imported.stream().map(Property::name).collect(Collectors.toSet());
    }

    /** Returns the old and the new version of each imported property that has changed. */
    List<Property> properties() {
        Set<String> names = keys();
        Stream<Property> all = Stream.concat(before.imported().all(), after.imported().all());
        return all.filter(property -> names.contains(property.name())).toList();
    }

    /** Whether no stronger source hides the change of an imported property. */
    boolean isVisible(Property property) {
        return !before.text(property.name()).equals(after.text(property.name()));
    }

    /** The imported properties that have changed the value of a name, or the items of its list. */
    List<Property> causesOf(String name) {
        Set<String> wanted = Set.of(Names.loose(name));
        Set<String> inputs = inputsOf(other -> Names.isAtOrBelow(other, wanted));
        Set<String> loose = inputs.stream().map(Names::loose).collect(Collectors.toSet());
        return properties().stream().filter(property -> loose.contains(Names.loose(property.name()))).toList();
    }

    boolean touches(String prefix) {
        return touched.stream().anyMatch(property -> Names.isWithin(property.name(), prefix));
    }

    void refuseUnreadable() {
        for (Revision.Resolved property : after.without(before)) {
            if (property.text() == null) {
                String reason = property.name() + " has a circular placeholder, or cannot be decrypted";
                throw misfit(property.inputs(), reason);
            }
        }
    }

    /** Explains an error of the binder without its messages, which quote values. */
    ConfmanException misfit(BindException error) {
        String name = error.getName().toString();
        Throwable cause = NestedExceptionUtils.getMostSpecificCause(error);
        String type = ClassUtils.getUserClass(error.getTarget().getType().toClass()).getSimpleName();
        if (cause instanceof BindValidationException invalid) {
            ObjectError first = invalid.getValidationErrors().getAllErrors().get(0);
            String field = first instanceof FieldError fieldError ? "." + fieldError.getField() : "";
            String reason = "violates the constraint " + first.getCode() + " of " + type;
            return misfitAt(first.getObjectName() + field, reason);
        }
        if (cause instanceof UnboundConfigurationPropertiesException unbound) {
            ConfigurationProperty first = unbound.getUnboundProperties().iterator().next();
            return misfitAt(first.getName().toString(), "has no place in " + type);
        }
        // After an error of a setter, the name is that of its object.
        boolean isOfSetter = error.getProperty() != null && error.getCause() instanceof IllegalStateException;
        String reason = "cannot be bound to " + type + " (" + cause.getClass().getSimpleName() + ")";
        return misfitAt(isOfSetter ? error.getProperty().getName().toString() : name, reason);
    }

    /** Blames the changed entry that one of these properties comes from. */
    ConfmanException misfit(Set<String> inputs, String reason) {
        Set<String> loose = inputs.stream().map(Names::loose).collect(Collectors.toSet());
        Optional<Property> guilty = imported.stream()
                .filter(property -> loose.contains(Names.loose(property.name())))
                .findFirst();
        return ConfmanException.misfit(guilty.map(property -> property.source().key()).orElse(null), reason);
    }

    /** A constraint can span several fields, so the search widens until it meets a change. */
    private ConfmanException misfitAt(String name, String reason) {
        Set<String> inputs = inputsOf(other -> Names.loose(other).equals(Names.loose(name)));
        ConfigurationPropertyName path = ConfigurationPropertyName.adapt(name, '.');
        for (int length = path.getNumberOfElements(); inputs.isEmpty() && length >= 0; length--) {
            String prefix = path.chop(length).toString();
            inputs = inputsOf(other -> Names.isWithin(other, prefix));
        }
        return misfit(inputs, name + " " + reason);
    }

    private Set<String> inputsOf(Predicate<String> names) {
        return touched.stream()
                .filter(property -> names.test(property.name()))
                .flatMap(property -> property.inputs().stream())
                .collect(Collectors.toSet());
    }
}
