# shellcheck shell=bash
# The programs of Kubernetes, and the control plane that they run as.
#
# A release of conda-forge where it can be installed, which takes seconds; else, and for
# REDRIVE_DEV_KUBERNETES=source, the newest one, built (hack/kube).

kube_is_released() {
    [ "${REDRIVE_DEV_KUBERNETES:-}" != source ] && conda_is_usable
}

# `release`, `oldest` or `source`. A cluster keeps its own: etcd can't read the data of another one.
kube_origin() {
    if [ -s "$STATE/kube/origin" ]; then
        cat "$STATE/kube/origin"
    elif [ -d "$STATE/kube/etcd" ]; then
        echo source
    elif [ "${REDRIVE_DEV_KUBERNETES:-}" = oldest ]; then
        echo oldest
    elif kube_is_released; then
        echo release
    else
        echo source
    fi
}

kube_version() {
    case $(kube_origin) in
        release) echo "$KUBE_RELEASED" ;;
        oldest) echo "$KUBE_OLDEST" ;;
        source) echo "$KUBE_BUILT" ;;
    esac
}

kube_check_origin() {
    case ${REDRIVE_DEV_KUBERNETES:-} in
        '') ;;
        source | oldest)
            [ "$(kube_origin)" = "$REDRIVE_DEV_KUBERNETES" ] ||
                die "'$NAME' has data of Kubernetes $(kube_version): run hack/dev clean, or set another REDRIVE_DEV_NAME"
            ;;
        *) die "REDRIVE_DEV_KUBERNETES=$REDRIVE_DEV_KUBERNETES: set it to source or oldest, or leave it out" ;;
    esac
}

# Everything that the built one is made of.
kube_key() {
    cat "$HACK/kube/go.mod" "$HACK/kube/go.sum" "$HACK/kube/main.go" "$HACK/kube/pause/main.go" |
        sha256sum | cut -c 1-12
}

# The directory with the programs.
kube_bin() {
    if [ "$(kube_origin)" = source ]; then
        echo "$CACHE/kube-$KUBE_BUILT-$(kube_key)"
    else
        echo "$CACHE/kube-$(kube_version)/bin"
    fi
}

kube_cache() {
    kube_check_origin
    if [ ! -d "$(kube_bin)" ]; then
        with_cache_lock kube kube_cache_fill
    fi
    mkdir -p "$STATE/kube"
    kube_origin >"$STATE/kube/origin.new"
    mv "$STATE/kube/origin.new" "$STATE/kube/origin"
}

kube_cache_fill() {
    [ ! -d "$(kube_bin)" ] || return 0
    rm -rf "$CACHE/kube.part"
    if [ "$(kube_origin)" = source ]; then
        machine_require_go
        kube_build_all
    else
        kube_install "$(kube_version)"
    fi
}

kube_install() {
    local version=$1 directory=$CACHE/kube-$1
    rm -rf "$directory" "$directory.part"
    long_step "installing Kubernetes $version" "$LOGS/kube-install.log" \
        conda_create "$directory.part" \
        "kubernetes-server=$version" "kubernetes-node=$version" "kubernetes-client=$version" \
        "etcd=$KUBE_RELEASED_ETCD"
    mv "$directory.part" "$directory"
}

kube_build_all() {
    local part=$CACHE/kube.part name
    mkdir -p "$part"
    long_step "building Kubernetes $KUBE_BUILT (some minutes)" "$LOGS/kube-build.log" kube_build "$part/kube"
    for name in etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kubectl; do
        ln -s kube "$part/$name"
    done
    mv "$part" "$(kube_bin)"
}

# Go keeps what it has compiled, so an interrupted build goes on where it was.
kube_build() {
    local flags="-s -w" package=k8s.io/component-base/version minor=${KUBE_BUILT#*.}
    flags+=" -X $package.gitVersion=v$KUBE_BUILT -X $package.gitMajor=1 -X $package.gitMinor=${minor%.*}"
    cd "$HACK/kube" || return
    exec nice -n 5 go build -trimpath -tags providerless -ldflags "$flags" -o "$1" .
}

kubectl_admin() {
    "$(kube_bin)/kubectl" --kubeconfig "$KUBECONFIG_ADMIN" "$@"
}

# Tests count requests: those for our own resources, for secrets and events; and they compare the
# rights of service accounts with all that these ask for.
kube_audit_policy() {
    cat >"$STATE/kube/audit.yaml" <<'YAML'
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: Metadata
    resources:
      - group: redrive.dev
      - group: ""
        resources: [secrets, events]
      - group: events.k8s.io
        resources: [events]
  # Those of the controllers of Kubernetes.
  - level: None
    userGroups: ["system:serviceaccounts:kube-system"]
  - level: Metadata
    userGroups: ["system:serviceaccounts"]
  - level: None
YAML
}

kube_start_etcd() {
    daemon_runs etcd || daemon_start etcd "$(kube_bin)/etcd" \
        --data-dir "$STATE/kube/etcd" \
        --unsafe-no-fsync \
        --log-level warn \
        --listen-client-urls "http://127.0.0.1:$ETCD_PORT" \
        --advertise-client-urls "http://127.0.0.1:$ETCD_PORT" \
        --listen-peer-urls "http://127.0.0.1:$ETCD_PEER_PORT" \
        --initial-advertise-peer-urls "http://127.0.0.1:$ETCD_PEER_PORT" \
        --initial-cluster "default=http://127.0.0.1:$ETCD_PEER_PORT"
    daemon_ready etcd 30 port_open 127.0.0.1 "$ETCD_PORT"
}

kube_start_apiserver() {
    local pki mutating_policies=() threads=()
    # On by default from 1.36 on, a beta version in 1.34, an alpha version in 1.33.
    case $(kube_origin) in
        release) mutating_policies=(--feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1beta1=true) ;;
        oldest) mutating_policies=(--feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1alpha1=true) ;;
    esac
    # Before 1.36 it can crash if one thread compiles an admission policy while another evaluates one
    # (kubernetes/kubernetes#135757), and tests install hundreds.
    [ "$(kube_origin)" = source ] || threads=("GOMAXPROCS=${GOMAXPROCS:-1}")
    pki=$(pki)
    kube_audit_policy
    # Memory for time: it collects garbage a quarter as often.
    daemon_runs kube-apiserver || daemon_start kube-apiserver env GOGC=400 "${threads[@]}" \
        "$(kube_bin)/kube-apiserver" \
        --etcd-servers "http://127.0.0.1:$ETCD_PORT" \
        --bind-address "$API_ADDRESS" \
        --advertise-address "$API_ADDRESS" \
        --secure-port "$API_PORT" \
        --service-cluster-ip-range "$SERVICE_RANGE" \
        --endpoint-reconciler-type none \
        --cert-dir "$pki" \
        --tls-cert-file "$pki/apiserver.crt" \
        --tls-private-key-file "$pki/apiserver.key" \
        --client-ca-file "$pki/ca.crt" \
        --service-account-issuer https://kubernetes.default.svc.cluster.local \
        --service-account-key-file "$pki/service-accounts.key" \
        --service-account-signing-key-file "$pki/service-accounts.key" \
        --authorization-mode Node,RBAC \
        --enable-admission-plugins NodeRestriction \
        "${mutating_policies[@]}" \
        --kubelet-certificate-authority "$pki/ca.crt" \
        --kubelet-client-certificate "$pki/apiserver-kubelet.crt" \
        --kubelet-client-key "$pki/apiserver-kubelet.key" \
        --kubelet-preferred-address-types InternalIP \
        --audit-policy-file "$STATE/kube/audit.yaml" \
        --audit-log-path "$LOGS/audit.log" \
        --audit-log-maxsize 200 \
        --profiling=false
    daemon_ready kube-apiserver 90 kube_is_ready
}

# curl rather than kubectl: a tenth of the time.
kube_is_ready() {
    curl -fsS -m 5 -o /dev/null --cacert "$(pki)/ca.crt" --cert "$(pki)/admin.crt" --key "$(pki)/admin.key" \
        "https://$API_ADDRESS:$API_PORT/readyz" 2>/dev/null
}

kube_start_controllers() {
    local pki
    pki=$(pki)
    daemon_runs kube-controller-manager || daemon_start kube-controller-manager "$(kube_bin)/kube-controller-manager" \
        --kubeconfig "$STATE/kube/controllers.kubeconfig" \
        --authentication-kubeconfig "$STATE/kube/controllers.kubeconfig" \
        --authorization-kubeconfig "$STATE/kube/controllers.kubeconfig" \
        --bind-address 127.0.0.1 \
        --secure-port "$CONTROLLERS_PORT" \
        --cert-dir "$pki" \
        --leader-elect=false \
        --use-service-account-credentials \
        --service-account-private-key-file "$pki/service-accounts.key" \
        --root-ca-file "$pki/ca.crt" \
        --cluster-signing-cert-file "$pki/ca.crt" \
        --cluster-signing-key-file "$pki/ca.key" \
        --profiling=false
}

kube_start_scheduler() {
    daemon_runs kube-scheduler || daemon_start kube-scheduler "$(kube_bin)/kube-scheduler" \
        --kubeconfig "$STATE/kube/scheduler.kubeconfig" \
        --authentication-kubeconfig "$STATE/kube/scheduler.kubeconfig" \
        --authorization-kubeconfig "$STATE/kube/scheduler.kubeconfig" \
        --bind-address 127.0.0.1 \
        --secure-port "$SCHEDULER_PORT" \
        --cert-dir "$(pki)" \
        --leader-elect=false \
        --profiling=false
}

# Pods can be made once the controllers have made the service account.
kube_has_service_account() {
    curl -fsS -m 5 -o /dev/null --cacert "$(pki)/ca.crt" --cert "$(pki)/admin.crt" --key "$(pki)/admin.key" \
        "https://$API_ADDRESS:$API_PORT/api/v1/namespaces/default/serviceaccounts/default" 2>/dev/null
}

kube_up() {
    machine_packages_kube
    kube_cache
    mkdir -p "$STATE/kube"
    pki_all
    step "etcd is ready at 127.0.0.1:$ETCD_PORT" kube_start_etcd
    step "Kubernetes $(kube_version) is ready at $API_ADDRESS:$API_PORT" kube_start_apiserver
    step "controllers and scheduler are ready" kube_start_rest
}

kube_start_rest() {
    kube_start_controllers
    kube_start_scheduler
    daemon_ready kube-controller-manager 60 kube_has_service_account
    daemon_ready kube-scheduler 60 port_open 127.0.0.1 "$SCHEDULER_PORT"
}

kube_down() {
    daemon_stop kube-scheduler
    daemon_stop kube-controller-manager
    # It waits for open watches before it lets go of its port.
    daemon_stop kube-apiserver 15
    daemon_stop etcd
}

cmd_api() {
    ! external_kube || die "the API server is not ours: REDRIVE_KUBECONFIG is set"
    kube_require_authority
    case ${1:-} in
        kill)
            lock_name
            step "API server killed" daemon_kill kube-apiserver || die "the API server does not run"
            ;;
        start)
            lock_name
            step "API server is ready" kube_start_apiserver
            ;;
        *) die "usage: hack/dev api kill|start" ;;
    esac
}

kube_require_authority() {
    if [ -z "$SLOT" ] || [ ! -s "$KUBECONFIG_ADMIN" ]; then
        die "'$NAME' has no Kubernetes yet: hack/dev up kube"
    fi
}

cmd_kubectl() {
    local kubectl
    kubectl=$(kube_bin)/kubectl
    [ -x "$kubectl" ] || kubectl=$(command -v kubectl) || die "no kubectl yet: hack/dev up kube"
    if external_kube; then
        exec "$kubectl" --kubeconfig "$REDRIVE_KUBECONFIG" "$@"
    fi
    kube_require_authority
    exec "$kubectl" --kubeconfig "$KUBECONFIG_ADMIN" "$@"
}
