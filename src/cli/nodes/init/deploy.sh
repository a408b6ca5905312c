#!/bin/sh
# Sends the folder of each host, and the confman on your PATH, to that host, and installs them there with ssh and sudo.
#
#     deploy [--start | --reload] [HOST...]      by default all hosts
#
# --start also starts the node and its nightly backups, and --reload makes a running node read its settings again.
set -eu
program=$(command -v confman) || { echo "confman is not on the PATH" >&2; exit 1; }
case $program in /*) ;; *) program=$PWD/$program ;; esac
cd "$(dirname "$0")/.."

afterwards=true
case ${1:-} in
--start) afterwards="sudo systemctl enable --now confman && sudo systemctl enable --now confman-backup.timer" && shift ;;
--reload) afterwards="sudo systemctl reload confman" && shift ;;
esac
[ $# -gt 0 ] || set -- */node.toml

for argument in "$@"; do
    [ -e "./${argument%%/*}/node.toml" ] && continue
    echo "$PWD has no folder for the host $argument" >&2
    echo "usage: deploy [--start | --reload] [HOST...]" >&2
    exit 2
done

# The temporary folder is private, and is removed also after a failure.
folder=confman.$(od -A n -N 8 -t x1 /dev/urandom | tr -d ' \n')
# shellcheck disable=SC2029
for argument in "$@"; do
    host=${argument%%/*}
    case $host in *:*) target="[$host]" ;; *) target=$host ;; esac
    ssh "$host" "mkdir -m 0700 $folder"
    code=0
    scp -q "$program" "./$host"/* "$target:$folder" && ssh "$host" "sudo sh $folder/install.sh && $afterwards" || code=$?
    ssh "$host" "rm -r $folder"
    [ "$code" = 0 ] || exit "$code"
    echo "installed $host"
done
