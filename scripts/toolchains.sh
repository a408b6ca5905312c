# shellcheck shell=bash
# Finds the tools of Go and Java, and runs their linters. scripts/clients and the scripts in scripts/sdks source this file.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
tools=${CONFMAN_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/confman/tools}
staticcheck_version=v0.8.2
staticcheck=$tools/clients/staticcheck-$staticcheck_version/staticcheck
error_prone=$tools/clients/error-prone
dependency_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0

boot=${SPRING_BOOT:-3.5.16}
case $boot in
3.5.16) cloud=2025.0.0 ;;
4.2.1) cloud=2026.0.1 ;;
*)
    echo "SPRING_BOOT must be 3.5.16 or 4.2.1"
    exit 2
    ;;
esac
spring_versions=(-Dboot.version="$boot" -Dcloud.version="$cloud")

go_version_of() { # module
    sed -n 's/^go //p' "$1/go.mod"
}

has_go_for() { # module
    GOTOOLCHAIN=local go -C "$1" list -m >/dev/null 2>&1
}

install_staticcheck() {
    [ -x "$staticcheck" ] || GOBIN=${staticcheck%/*} go install "honnef.co/go/tools/cmd/staticcheck@$staticcheck_version"
}

lint_go() ( # module
    install_staticcheck
    cd "$1" || exit
    gofmt -d .
    go vet ./...
    "$staticcheck" ./...
)

has_maven_and_jdk() {
    hash mvn javac 2>/dev/null && [ "$(javac -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p')" -ge 25 ]
}

has_python() {
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null
}

# Runs Maven, and again if a download has failed. Any other failure is final.
maven() { # arguments...
    local output wait_s
    for wait_s in 5 30 0; do
        # These runs are too short to gain from the optimising compiler.
        # Without --update-snapshots, Maven would remember a failed download for a day.
        if output=$(MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn --batch-mode --quiet --update-snapshots "$@" 2>&1); then
            printf '%s' "${output:+$output$'\n'}"
            return 0
        fi
        echo "$output"
        grep -Eq '^\[ERROR\].*Could not (transfer|find) artifact' <<<"$output" || break
        sleep "$wait_s"
    done
    return 1
}

download_jars() { # POM, folder
    ! cmp -s "$1" "$2/installed" || return 0
    rm -rf "$2"
    maven --file "$1" "${spring_versions[@]}" "$dependency_plugin:copy-dependencies" -DoutputDirectory="$2"
    cp "$1" "$2/installed"
}

install_error_prone() {
    download_jars "$root/tests/clients/spring/linter.xml" "$error_prone"
}

compile_java() { # arguments of javac...
    javac -J-XX:TieredStopAtLevel=1 -proc:none "$@"
}

lint_java() { # arguments of javac...
    local package options=(-Xlint:all -Werror -Xplugin:ErrorProne -XDcompilePolicy=simple --should-stop=ifError=FLOW)
    install_error_prone
    # Error Prone uses the internals of the compiler.
    for package in api code comp file main model parser processing tree util; do
        options+=("-J--add-opens=jdk.compiler/com.sun.tools.javac.$package=ALL-UNNAMED")
    done
    compile_java "${options[@]}" -processorpath "$(printf '%s:' "$error_prone"/*.jar)" "$@"
}
