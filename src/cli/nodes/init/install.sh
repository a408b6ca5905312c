#!/bin/sh
# Installs the files of this folder on this host. Run it as root. It changes no data, and starts nothing.
set -eu
cd "$(dirname "$0")"

id confman > /dev/null 2>&1 ||
    useradd --system --home-dir /var/lib/confman --shell /usr/sbin/nologin confman
install -d -m 0750 -o root -g confman /etc/confman
install -d -m 0700 -o confman -g confman /var/lib/confman /var/backups/confman
install -m 0640 -o root -g confman node.toml peer.secret master.key authority.pem node.pem node.key /etc/confman/
install -m 0600 backup.env /etc/confman/

# The Debian package has the program and the units.
if [ ! -e /usr/lib/systemd/system/confman.service ]; then
    [ ! -e confman ] || install -m 0755 confman /usr/local/bin/confman
    if [ ! -x /usr/local/bin/confman ]; then
        echo "the program is missing: copy confman into this folder, or install its package" >&2
        exit 1
    fi
    install -m 0644 confman.service confman-backup.service confman-backup.timer /etc/systemd/system/
    systemctl daemon-reload
fi
PATH=/usr/local/bin:$PATH confman config check --config /etc/confman/node.toml > /dev/null
