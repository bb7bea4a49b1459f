# shellcheck shell=bash
# The names of a release, which all follow from `repository` in Cargo.toml. Source it in the top directory.
# REDRIVE_REGISTRY replaces the host of the registry.

# The name in the sources of the chart. The project does not own it.
readonly PLACEHOLDER=redrive/redrive

VERSION=$(sed -n 's/^version = "\(.*\)"$/\1/p;/^version = /q' Cargo.toml)
REPOSITORY=$(sed -n 's/^repository = "\(.*\)"$/\1/p' Cargo.toml)
if [[ ! $REPOSITORY =~ ^https://github\.com/([A-Za-z0-9-]+/[A-Za-z0-9._-]+)$ || $REPOSITORY == *.git ]]; then
    echo "the repository in Cargo.toml is \"$REPOSITORY\": write https://github.com/OWNER/NAME" >&2
    exit 1
fi
IMAGE_NAME=${BASH_REMATCH[1],,}
REGISTRY=${REDRIVE_REGISTRY:-ghcr.io}
# Container runtimes take a name without a dot or port for an account of their default registry.
if [[ ! $REGISTRY =~ ^[a-z0-9.-]+(:[0-9]+)?$ || $REGISTRY != *[.:]* ]]; then
    echo "REDRIVE_REGISTRY is \"$REGISTRY\": write a host, such as registry.example.com or localhost:5000" >&2
    exit 1
fi
IMAGE=$REGISTRY/$IMAGE_NAME
CHARTS=oci://$REGISTRY/${IMAGE_NAME%/*}/charts

runs_in_own_repository() {
    local current=${GITHUB_REPOSITORY:-}
    [[ ${current,,} == "$IMAGE_NAME" ]]
}

image_is_placeholder() {
    [[ $IMAGE == "ghcr.io/$PLACEHOLDER" ]]
}
