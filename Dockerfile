# For whoever builds images with Docker: the same program as `make image` makes, which takes no
# daemon. `docker buildx build --platform linux/amd64,linux/arm64 .` builds both on this machine.
FROM --platform=$BUILDPLATFORM rust:1.95-bookworm AS build
ARG BUILDARCH TARGETARCH
RUN case $BUILDARCH-$TARGETARCH in \
      amd64-arm64) cross="gcc-aarch64-linux-gnu libc6-dev-arm64-cross" ;; \
      arm64-amd64) cross="gcc-x86-64-linux-gnu libc6-dev-amd64-cross" ;; \
    esac && apt-get update && apt-get install -y --no-install-recommends cmake $cross
WORKDIR /src
COPY . .
ENV CARGO_TARGET_DIR=/target
RUN program=$(hack/release-binary "$TARGETARCH" --quick) && install -D "$program" /out/redrive

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/redrive /redrive
USER 65532:65532
ENTRYPOINT ["/redrive"]
