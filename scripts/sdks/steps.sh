# shellcheck shell=bash
# Each script of this folder has the steps of one SDK, as functions named step_NAME. scripts/sdk runs them for all SDKs.
#
#     scripts/sdks/LANGUAGE install     downloads what the other steps need
#     scripts/sdks/LANGUAGE dist DIR    builds the files of the release, and prints their paths
#     scripts/sdks/LANGUAGE lint        also lints the adapter and the service
#     scripts/sdks/LANGUAGE unit        the unit tests of Go and Java
#
# Exit: 0 good, 3 something is not installed. The last line then says what.
set -euo pipefail
# shellcheck source=scripts/toolchains.sh
. "$(dirname "$0")/../toolchains.sh"
version=$(sed -n 's/^version = "\(.*\)"/\1/p' "$root/Cargo.toml")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# A fixed time, as npm uses one: the same source gives the same file.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-499162500}

missing() { # sentence
    echo "$1"
    exit 3
}

release() { # file with the version in its name, folder
    local path=$2/${1##*/}
    if [ ! -f "$1" ]; then
        echo "${1##*/} was not built: each SDK must have the version of Cargo.toml, $version" >&2
        exit 1
    fi
    mkdir -p "$2"
    cp "$1" "$path"
    echo "$path"
}

run_step() { # name, arguments...
    if ! declare -F "step_${1:-}" >/dev/null; then
        sed -n '4,9s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"
        exit 2
    fi
    "step_$1" "${@:2}"
}
