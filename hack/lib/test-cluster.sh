# shellcheck shell=bash
# Source it in the top directory.

# Exports the variables of `hack/dev env`, and fails if they name no Kubernetes. kubectl would then use the cluster of
# the caller's KUBECONFIG or ~/.kube/config.
use_test_cluster() {
    local exports
    unset REDRIVE_TEST_KUBECONFIG
    exports=$(hack/dev env) || return
    eval "$exports"
    if [[ -z ${REDRIVE_TEST_KUBECONFIG:-} ]]; then
        echo "error: there is no Kubernetes: hack/dev status shows what runs" >&2
        return 1
    fi
}
