package confman;

import static java.util.Objects.requireNonNullElse;

import confman.ConfmanException.Kind;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.tomlj.Toml;
import org.tomlj.TomlParseResult;

/** A cluster, with the credentials that are saved for it. The key can be null. */
record Target(List<String> addresses, String key, Tls tls, boolean isProfile) {
    /** Finds the cluster in the same order as the commands. */
    static Target choose(Options options) {
        if (options.address != null) {
            return ofAddresses(options.address);
        }
        if (options.dev != null) {
            return ofDev(options.dev);
        }
        if (options.profile != null) {
            return ofProfile(options, options.profile);
        }
        String addresses = options.variable("CONFMAN_ADDRESS");
        if (addresses != null) {
            return ofAddresses(addresses);
        }
        Path dev = options.path(null, "CONFMAN_DEV");
        if (dev != null) {
            return ofDev(dev);
        }
        String profile = options.variable("CONFMAN_PROFILE");
        if (profile == null && Files.exists(Path.of("confman-data/dev.json"))) {
            return ofDev(Path.of("confman-data"));
        }
        return ofProfile(options, profile);
    }

    /** The option profile names an identity too. The option dev replaces the cluster of the variables. */
    static boolean usesCredentialsOfVariables(Options options) {
        if (options.address != null) {
            return true;
        }
        if (options.dev != null) {
            return Stream.of("CONFMAN_ADDRESS", "CONFMAN_DEV", "CONFMAN_PROFILE")
                    .allMatch(name -> options.variable(name) == null);
        }
        return options.profile == null;
    }

    private static Target ofAddresses(String addresses) {
        return new Target(Scalars.parseList(addresses), null, new Tls(null, null, null), false);
    }

    private static Target ofDev(Path folder) {
        try {
            Json dev = Json.parseObject(TextFiles.read(folder.resolve("dev.json")));
            if (dev.integer("format") != 1) {
                throw new Json.InvalidException();
            }
            List<String> addresses = new ArrayList<>();
            for (long node = 1; node <= dev.integer("nodes"); node++) {
                for (Json member : readToml(folder.resolve("node-" + node + "/node.toml")).objects("members")) {
                    if (member.integer("id") == node) {
                        addresses.add(member.string("url"));
                    }
                }
            }
            Path authority = folder.resolve("tls/authority.pem");
            var tls = new Tls(Files.exists(authority) ? authority : null, null, null);
            return new Target(addresses, dev.string("adminKey"), tls, false);
        } catch (Json.InvalidException e) {
            String message = "the `confman dev` cluster in " + folder + " has an unknown format";
            throw new ConfmanException(Kind.INVALID, message);
        }
    }

    private static Target ofProfile(Options options, String name) {
        Path file = configFolder(options).resolve("confman/profiles.toml");
        try {
            Json saved = Files.exists(file) ? readToml(file) : Json.EMPTY;
            String wanted = name == null ? saved.string("current", "") : name;
            if (saved.object("profiles").has(wanted)) {
                Json profile = saved.object("profiles").object(wanted);
                Json files = profile.object("tls");
                var tls = new Tls(path(files, "ca"), path(files, "client_cert"), path(files, "client_key"));
                return new Target(profile.strings("addresses"), profile.string("key", null), tls, true);
            }
        } catch (Json.InvalidException | InvalidPathException e) {
            throw new ConfmanException(Kind.INVALID, "cannot read " + file + ": invalid profile");
        }
        if (name != null) {
            throw new ConfmanException(Kind.INVALID, "profile not found: " + name);
        }
        return ofAddresses("http://127.0.0.1:7400");
    }

    private static Path configFolder(Options options) {
        String folder = options.variable("XDG_CONFIG_HOME");
        if (folder != null && Path.of(folder).isAbsolute()) {
            return Path.of(folder);
        }
        // The commands follow HOME, which user.home ignores.
        return Path.of(requireNonNullElse(options.variable("HOME"), System.getProperty("user.home")), ".config");
    }

    private static Path path(Json table, String name) {
        return table.has(name) ? Path.of(table.string(name)) : null;
    }

    private static Json readToml(Path file) {
        TomlParseResult toml = Toml.parse(TextFiles.read(file));
        if (toml.hasErrors()) {
            // The text of the error can quote the API key.
            int line = toml.errors().get(0).position().line();
            throw new ConfmanException(Kind.INVALID, "cannot read " + file + ": invalid syntax in line " + line);
        }
        return Json.parseObject(toml.toJson());
    }
}
