package confman.spring;

import org.springframework.boot.origin.Origin;

/**
 * An entry, or a scalar within its JSON or YAML.
 *
 * @param value a string, an integer, a boolean or null
 */
record Property(String name, Object value, Property.Source source) {
    /**
     * The entry of a property.
     *
     * @param layer 0 for an own entry, and greater for weaker ancestors
     */
    record Source(String namespace, String key, int layer, boolean isSecret) implements Origin {
        @Override
        public String toString() {
            return "key " + key + " of " + ConfmanConfigData.PREFIX + namespace;
        }
    }

    /** The value in a property source. */
    Object springValue() {
        if (source.isSecret() && value instanceof String text) {
            return escapePlaceholders(text);
        }
        return value == null ? "" : value;
    }

    /** Leaves out the value, which can be a secret. */
    @Override
    public String toString() {
        return name;
    }

    /** A generated password can look like a placeholder. Spring removes the backslash only before a complete one. */
    private static String escapePlaceholders(String text) {
        StringBuilder escaped = new StringBuilder(text);
        int closingBraces = 0;
        for (int at = text.length() - 1; at > 0; at--) {
            if (text.charAt(at) == '}') {
                closingBraces++;
            } else if (text.charAt(at) == '{' && closingBraces > 0) {
                closingBraces--;
                if (text.charAt(at - 1) == '$') {
                    escaped.insert(at - 1, '\\');
                }
            }
        }
        return escaped.toString();
    }
}
