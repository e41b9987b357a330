# Three nodes behind nginx, on loopback. See "Docker Compose" in docs/operating/install.md, which also creates .env.
name: engage

x-node: &node
  image: ${ENGAGE_IMAGE:?set it in .env}
  command: [join, --expect, "3", "n1:7401", "n2:7401", "n3:7401"]
  restart: unless-stopped
  stop_grace_period: 40s

# Settings of all nodes. See docs/reference/configuration.md.
x-settings: &settings
  ENGAGE_CLUSTER__LISTEN: 0.0.0.0:7401
  ENGAGE_CLUSTER__SECRET: ${CLUSTER_SECRET:?set it in .env}
  ENGAGE_AUTH__JWT_SECRET: ${JWT_SECRET:?set it in .env}
  ENGAGE_AUTH__API_KEYS: ops:${KEY:?set it in .env}:admin
  ENGAGE_HTTP__TRUSTED_PROXIES: 10.74.0.10

services:
  n1:
    <<: *node
    environment:
      <<: *settings
      ENGAGE_NODE__NAME: n1
      ENGAGE_CLUSTER__ADVERTISE: n1:7401
    volumes: ["n1:/var/lib/engage"]
    networks: {default: {ipv4_address: 10.74.0.11}}
  n2:
    <<: *node
    environment:
      <<: *settings
      ENGAGE_NODE__NAME: n2
      ENGAGE_CLUSTER__ADVERTISE: n2:7401
    volumes: ["n2:/var/lib/engage"]
    networks: {default: {ipv4_address: 10.74.0.12}}
  n3:
    <<: *node
    environment:
      <<: *settings
      ENGAGE_NODE__NAME: n3
      ENGAGE_CLUSTER__ADVERTISE: n3:7401
    volumes: ["n3:/var/lib/engage"]
    networks: {default: {ipv4_address: 10.74.0.13}}
  nginx:
    image: nginx:stable
    restart: unless-stopped
    # Keep these on loopback: nginx trusts X-Forwarded-For in the connections that Docker forwards from the host.
    ports: ["127.0.0.1:7400:8080", "127.0.0.1:8000:80"]
    volumes: ["./compose/nginx.conf:/etc/nginx/nginx.conf:ro,z"]
    networks: {default: {ipv4_address: 10.74.0.10}}
    # Lets nginx start while a node is down.
    extra_hosts: {n1: 10.74.0.11, n2: 10.74.0.12, n3: 10.74.0.13}

# The addresses are fixed, because nginx resolves names only at startup. Change them if your network uses this range.
# compose/nginx.conf names the subnet's first address, which Docker gives to the gateway.
networks:
  default:
    ipam: {config: [{subnet: 10.74.0.0/28}]}

volumes: {n1: {}, n2: {}, n3: {}}
