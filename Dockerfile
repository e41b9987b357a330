# docker build --build-arg ENGAGE_COMMIT="$(git rev-parse --short=12 HEAD)" -t engage:0.9.0 .
# The build needs BuildKit. The image contains no secrets and does not start without yours.
# See docs/operating/install.md.
FROM rust:1.100-bookworm AS build
WORKDIR /engage
COPY . .
ARG ENGAGE_COMMIT=unknown
# "yes" builds the binary as a release does. It uses less CPU, but the build takes several times as long and runs nodes.
ARG PROFILE_GUIDED=no
RUN if [ "$PROFILE_GUIDED" = yes ]; then \
        rustup component add llvm-tools && program="$(packaging/pgo)"; \
    else \
        cargo build --locked --release --bin engage && program=target/release/engage; \
    fi \
    && mkdir /package \
    && packaging/deb "$program" /package

FROM debian:bookworm-slim
# ca-certificates is needed for webhooks and for fetching an identity provider's keys.
# hadolint ignore=DL3008
RUN --mount=type=bind,from=build,source=/package,target=/package \
    useradd --system --uid 7400 --user-group --home-dir /var/lib/engage --create-home --shell /usr/sbin/nologin engage \
    && apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates /package/*.deb \
    && rm -rf /var/lib/apt/lists/* \
    && chmod 755 /etc/engage
# Defaults go in a file, because environment variables would override a file mounted by the operator.
COPY --chmod=644 packaging/container.toml /etc/engage/engage.toml
ENV ENGAGE_CONFIG=/etc/engage/engage.toml
USER 7400:7400
WORKDIR /var/lib/engage
VOLUME /var/lib/engage
# The cluster port (7401) listens on loopback until you set cluster.listen.
EXPOSE 7400 7401
# Tries plain HTTP, then TLS without verifying the certificate. ca-certificates installs openssl. Override this check if
# you change the port. Kubernetes uses its own probes.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
    CMD ["bash", "-c", "request() { printf 'GET /healthz HTTP/1.0\\r\\n\\r\\n'; }; (exec 3<>/dev/tcp/127.0.0.1/7400 && request >&3 && grep -q ' 200 ' <&3) || request | openssl s_client -quiet -connect 127.0.0.1:7400 2>/dev/null | grep -q ' 200 '"]
ENTRYPOINT ["engage"]
CMD ["serve"]
