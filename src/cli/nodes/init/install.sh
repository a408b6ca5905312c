#!/bin/sh
# Installs the files of this folder on this host. Run it as root. It changes no data, and starts nothing.
# It never removes a master key, and refuses a folder that does not belong to the data of this host.
set -eu
cd "$(dirname "$0")"

refuse() {
    printf 'error: nothing was installed: %s\n  %s\n' "$1" "$2" >&2
    exit 3
}
setting() { # name, file
    sed -n "s/^ *$1 *= *[\"']\{0,1\}\([^\"'#]*[^\"'# ]\).*/\1/p" "$2" | tr -d '\r' | head -n 1
}
data_dir() { # file
    dir=$(setting dataDir "$1")
    case $dir in /*) echo "$dir" ;; *) echo "/etc/confman/$dir" ;; esac
}
master_keys() {
    sed 's/#.*//' | grep -o 'cfm_master_[[:xdigit:]]*' | tr 'A-F' 'a-f'
}
certificates() { # file
    tr -d ' \r\n' < "$1" | grep -o 'BEGINCERTIFICATE-----[^-]*'
}

data=$(data_dir node.toml)
if [ -e /etc/confman/node.toml ]; then
    before=$(data_dir /etc/confman/node.toml)
    [ ! -e "$before/identity" ] || [ -e "$data/identity" ] || [ -e "$data/restore/backup" ] ||
        refuse "the data of this host is in $before, but this folder has the empty dataDir $data" \
            "Correct dataDir, or stop the node and move its data."
fi
if [ -e "$data/identity" ]; then
    owner="\"cluster\":\"$(setting cluster node.toml)\",\"node\":$(setting node node.toml),"
    grep -qF "$owner" "$data/identity" ||
        refuse "$data has the data of another node or cluster" \
            "Use the folder of that node. To replace the node, stop it and move its data away."
    [ ! -s /etc/confman/authority.pem ] ||
        certificates authority.pem | grep -qxF "$(certificates /etc/confman/authority.pem)" ||
        refuse "this host has data, and another certificate authority than this folder" \
            "Use the folder of its cluster. If that is lost, see /docs/deploy#if-the-folder-is-lost on a node."
fi

# The newest key is the last one. Older keys that only the host has stay before those of this folder.
kept=
lacks_newest=false
if [ -e /etc/confman/master.key ]; then
    ours=$(master_keys < master.key)
    while read -r line || [ -n "$line" ]; do
        key=$(printf '%s\n' "$line" | master_keys)
        [ -n "$key" ] || continue
        case $ours in
        *"$key"*) lacks_newest=false ;;
        *) lacks_newest=true kept="$kept$line
" ;;
        esac
    done < /etc/confman/master.key
fi
! $lacks_newest ||
    refuse "this folder lacks the newest master key of this host, so it is out of date or of another cluster" \
        "Use the current folder, or copy the lines of /etc/confman/master.key to the start of master.key."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch" /usr/local/bin/confman.new' EXIT
{ printf %s "$kept" && cat master.key; } > "$scratch/master.key"

# The Debian package has the program and the units.
has_package=false
[ ! -e /usr/lib/systemd/system/confman.service ] || has_package=true

# The new program checks the new settings, before either replaces what works.
if $has_package; then
    echo "this host keeps the program of its package: upgrade that with apt"
    program=/usr/bin/confman
elif [ -e confman ]; then
    program=/usr/local/bin/confman.new
    install -m 0755 confman "$program"
elif [ -x /usr/local/bin/confman ]; then
    program=/usr/local/bin/confman
else
    echo "the program is missing: copy confman into this folder, or install its package" >&2
    exit 1
fi
CONFMAN_SECRETS_KEY_FILE=$scratch/master.key "$program" config check --config node.toml > /dev/null

id confman > /dev/null 2>&1 ||
    useradd --system --home-dir /var/lib/confman --shell /usr/sbin/nologin confman
install -d -m 0750 -o root -g confman /etc/confman
install -d -m 0700 -o confman -g confman /var/lib/confman /var/backups/confman
install -m 0640 -o root -g confman "$scratch/master.key" /etc/confman/master.key.new
sync /etc/confman/master.key.new
mv /etc/confman/master.key.new /etc/confman/master.key
[ -z "$kept" ] || echo "this host keeps older master keys that the folder lacks"
install -m 0640 -o root -g confman node.toml peer.secret authority.pem node.pem node.key /etc/confman/
install -m 0600 backup.env /etc/confman/
if ! $has_package; then
    [ ! -e confman ] || mv /usr/local/bin/confman.new /usr/local/bin/confman
    install -m 0644 confman.service confman-backup.service confman-backup.timer /etc/systemd/system/
    systemctl daemon-reload
fi
