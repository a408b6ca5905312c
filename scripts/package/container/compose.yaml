# Three nodes on one machine, for tests and development. They do not survive the loss of the machine, and do not use TLS.
name: confman

x-node: &node
  # Without `image`, so that each service has a tag of its own. Docker can refuse to build one tag three times at once.
  build: .
  restart: on-failure
  stop_grace_period: 30s
  secrets:
    - {source: master-key, target: /etc/confman/master.key}
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/7400 && printf 'GET /health/ready HTTP/1.0\r\n\r\n' >&3 && grep -q '^HTTP/1.. 200' <&3
    interval: 2s
    timeout: 3s
    start_period: 30s

x-environment: &environment
  CONFMAN_PEER_SECRET: ${CONFMAN_PEER_SECRET:?write it to the file .env}

services:
  node-1:
    <<: *node
    environment:
      <<: *environment
      CONFMAN_NODE: "1"
    ports: ["127.0.0.1:7401:7400"]
    volumes: ["./node.toml:/etc/confman/node.toml:ro", "node-1:/var/lib/confman"]
  node-2:
    <<: *node
    environment:
      <<: *environment
      CONFMAN_NODE: "2"
    ports: ["127.0.0.1:7402:7400"]
    volumes: ["./node.toml:/etc/confman/node.toml:ro", "node-2:/var/lib/confman"]
  node-3:
    <<: *node
    environment:
      <<: *environment
      CONFMAN_NODE: "3"
    ports: ["127.0.0.1:7403:7400"]
    volumes: ["./node.toml:/etc/confman/node.toml:ro", "node-3:/var/lib/confman"]

volumes:
  node-1:
  node-2:
  node-3:

secrets:
  master-key:
    file: ./master.key
