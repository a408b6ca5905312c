#!/bin/sh
# Installs the files of this folder on this host. Run it as root. It changes no data, and starts nothing.
set -eu
cd "$(dirname "$0")"

# The Debian package has the program and the units.
has_package=false
[ ! -e /usr/lib/systemd/system/confman.service ] || has_package=true

# The new program checks the new settings, before either replaces what works.
if $has_package; then
    echo "this host keeps the program of its package: upgrade that with apt"
    program=/usr/bin/confman
elif [ -e confman ]; then
    program=/usr/local/bin/confman.new
    trap 'rm -f /usr/local/bin/confman.new' EXIT
    install -m 0755 confman "$program"
elif [ -x /usr/local/bin/confman ]; then
    program=/usr/local/bin/confman
else
    echo "the program is missing: copy confman into this folder, or install its package" >&2
    exit 1
fi
"$program" config check --config node.toml > /dev/null

id confman > /dev/null 2>&1 ||
    useradd --system --home-dir /var/lib/confman --shell /usr/sbin/nologin confman
install -d -m 0750 -o root -g confman /etc/confman
install -d -m 0700 -o confman -g confman /var/lib/confman /var/backups/confman
install -m 0640 -o root -g confman node.toml peer.secret master.key authority.pem node.pem node.key /etc/confman/
install -m 0600 backup.env /etc/confman/
if ! $has_package; then
    [ ! -e confman ] || mv /usr/local/bin/confman.new /usr/local/bin/confman
    install -m 0644 confman.service confman-backup.service confman-backup.timer /etc/systemd/system/
    systemctl daemon-reload
fi
