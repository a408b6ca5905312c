# A node in a container. `make dist` puts this file next to the program, in target/dist/container:
#
#     docker build --tag confman:0.7.0 target/dist/container
#
# The C library of the image must not be older than that of the machine that built the program.
FROM debian:bookworm-slim

# The authorities of identity providers and trace collectors. Not pinned, because only the newest list is right.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates \
    && rm -rf /var/lib/apt/lists/*

COPY --chmod=0755 confman /usr/local/bin/confman
# `--version` fails here if the C library is too old.
RUN confman --version \
    && useradd --system --uid 7400 --user-group --home-dir /var/lib/confman --shell /usr/sbin/nologin confman \
    && install -d -m 0700 -o confman -g confman /var/lib/confman

# Mount node.toml, and the master key that its `secrets.keyFile` names, in /etc/confman. The user 7400 must be able to
# read both. Never copy the key into the image or the volume.
ENV CONFMAN_CONFIG=/etc/confman/node.toml \
    CONFMAN_DATA_DIR=/var/lib/confman \
    CONFMAN_HTTP_LISTEN=0.0.0.0:7400 \
    CONFMAN_PEER_LISTEN=0.0.0.0:7500
VOLUME /var/lib/confman
EXPOSE 7400 7500
USER 7400:7400

# Any response shows that the node runs: with TLS, this request gets status 400.
HEALTHCHECK --interval=10s --timeout=3s --start-period=10s \
    CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7400 && printf 'GET /health HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q ^HTTP/ <&3"]

ENTRYPOINT ["confman"]
CMD ["serve"]
