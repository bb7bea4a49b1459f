# The requirements of `make demo` and `make test` in rootless mode (hack/README.md). This file has not been built.
FROM --platform=linux/amd64 condaforge/miniforge3 AS conda

FROM --platform=linux/amd64 rust:1.95.0-trixie
COPY --from=conda /opt/conda /opt/conda
ENV CONDA_EXE=/opt/conda/bin/conda
RUN apt-get update \
    && apt-get install -y --no-install-recommends chromium fonts-dejavu-core fonts-inter golang-go jq nodejs npm \
        default-jdk-headless maven procps python3-dev python3-venv skopeo umoci zstd \
    && rm -rf /var/lib/apt/lists/* \
    && rustup component add clippy rustfmt \
    && useradd --create-home --shell /bin/bash developer
USER developer
