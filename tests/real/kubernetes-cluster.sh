#!/bin/bash
# Runs a three-node Kubernetes cluster on one machine: etcd, the API server, the
# controller manager, the scheduler, kube-proxy and CoreDNS, and on each node a
# kubelet with containerd and runc. Requires root, apt, micromamba and cc.
#
#   kubernetes-cluster.sh DIR tools        downloads the programs into DIR/tools
#   kubernetes-cluster.sh DIR up           starts the cluster
#   kubernetes-cluster.sh DIR run COMMAND  runs a command in the cluster's
#                                          network, with kubectl and helm
#   kubernetes-cluster.sh DIR down         stops the cluster and deletes its state
#
# The following subcommands work only inside "run":
#
#   kubernetes-cluster.sh DIR off NODE           cuts the power of node1, 2 or 3
#   kubernetes-cluster.sh DIR on NODE            boots the node
#   kubernetes-cluster.sh DIR exec NODE COMMAND  runs a command on the node
#
# The cluster has its own network, mount, PID and cgroup namespaces. It has no
# route to other machines, and the machine's sysctls are read-only in it. Memory
# and CPU limits are not enforced, because its cgroup has no controllers.
set -eu
usage="usage: $0 DIR tools|up|run|down|off|on|exec"
self=$(realpath "$0")
# shellcheck source=tests/real/namespaces.sh
. "${self%/*}/namespaces.sh"
mkdir -p "${1:?$usage}"
dir=$(realpath "$1") verb=${2:?$usage}
shift 2
tools=$dir/tools state=$dir/state hub=10.200.0.1
export PATH=$tools/bin:$tools/kube/bin:$tools/usr/sbin:$tools/usr/bin:$tools/sbin:$PATH
export KUBECONFIG=$state/kubeconfig KUBECACHEDIR=$state/cache
export HELM_CACHE_HOME=$state/cache

run() { "$self" "$dir" run "$@"; }

prepare_router() {
    prepare_namespaces
    echo 1 >/proc/sys/net/ipv4/ip_forward
}

# Builds the image of the container that holds a pod's namespaces.
build_pause_image() (
    mkdir "$state/pause"
    cd "$state/pause"
    echo 'int pause(void); int main(void) { for (;;) pause(); }' |
        cc -static -x c -o pause -
    tar cf layer.tar pause
    cat >config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"Entrypoint": ["/pause"]},
 "rootfs": {"type": "layers",
            "diff_ids": ["sha256:$(sha256sum <layer.tar | cut -c -64)"]}}
END
    cat >manifest.json <<END
[{"Config": "config.json", "Layers": ["layer.tar"],
  "RepoTags": ["localhost/pause:1"]}]
END
    tar cf ../pause.tar layer.tar config.json manifest.json
)

download_tools() {
    [ ! -e "$tools/complete" ] || return 0
    rm -rf "$tools"
    mkdir -p "$tools/debs/partial" "$tools/bin"
    apt-get -qq -y -o DPkg::Lock::Timeout=600 \
        -o "Dir::Cache::archives=$tools/debs" \
        --download-only --reinstall --no-install-recommends \
        install containerd runc iptables containernetworking-plugins
    for deb in "$tools"/debs/*.deb; do
        dpkg -x "$deb" "$tools"
    done
    for name in ip{,6}tables{,-save,-restore}; do
        ln -sf ../usr/sbin/xtables-nft-multi "$tools/bin/$name"
    done
    micromamba create -q -y -p "$tools/kube" -c conda-forge \
        kubernetes-{server,node,client}=1.34 kubernetes-helm etcd coredns
    touch "$tools/complete"
}

start_cluster() {
    local node
    mkdir "$state"
    build_pause_image
    start_system kubernetes control-plane
    await_system test -e "$state/isolated"
    await run kubectl get --raw /readyz
    for node in node{1,2,3}; do
        run "$self" "$dir" on "$node"
        run "$self" "$dir" exec "$node" ctr -n k8s.io images import - \
            <"$state/pause.tar" >/dev/null
    done
    await run kubectl wait --for=condition=Ready node/node{1,2,3}
    await run kubectl get serviceaccount default
}

# Runs the control plane, and routes packets between the nodes.
run_control_plane() {
    local token
    prepare_router
    # Without a fixed address, the bridge would use that of a node's link.
    ip link add hub address 02:00:00:00:00:01 type bridge
    ip address add $hub/24 dev hub
    ip link set hub up
    ip route add 10.96.0.0/16 dev hub
    cd "$state"
    printf 'nameserver %s\nsearch svc.cluster.local\n' $hub >resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >tokens
    openssl genrsa -out accounts.key 2048
    (umask 077 && cat >kubeconfig) <<END
{apiVersion: v1, kind: Config, current-context: test,
 users: [{name: admin, user: {token: "$token"}}],
 clusters: [{name: test, cluster: {server: "https://$hub:6443",
   certificate-authority: $state/certs/apiserver.crt}}],
 contexts: [{name: test, context: {cluster: test, user: admin}}]}
END
    # As in kubeadm's clusters, stale and negative answers last for 30 seconds.
    cat >Corefile <<END
.:53 {
    errors
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG
        ttl 30
    }
    cache 30
}
END
    touch isolated
    etcd --data-dir etcd --unsafe-no-fsync --log-level error &
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs \
        --advertise-address $hub --token-auth-file tokens \
        --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \
        --service-account-{key,signing-key}-file=accounts.key \
        --service-account-issuer https://test \
        --kubelet-preferred-address-types InternalIP 2>apiserver.log &
    await kubectl get --raw /readyz
    kube-controller-manager --kubeconfig kubeconfig --leader-elect=false \
        --secure-port 0 --flex-volume-plugin-dir flex \
        --service-account-private-key-file accounts.key \
        --root-ca-file certs/apiserver.crt 2>controllers.log &
    # The scheduler can miss the binding of a pod's volume. By default, it then
    # retries only after five minutes, when the tests have already timed out.
    kube-scheduler --kubeconfig kubeconfig --leader-elect=false \
        --pod-max-in-unschedulable-pods-duration 20s \
        --secure-port 0 2>scheduler.log &
    coredns -conf Corefile >coredns.log 2>&1 &
    await kubectl get node node1
    kube-proxy --kubeconfig kubeconfig --hostname-override node1 \
        --masquerade-all --conntrack-max-per-core 0 --oom-score-adj 0 \
        2>proxy.log &
    reap_orphans
}

boot_node() { # NODE
    local node=$state/$1 number=${1#node}
    mkdir -p "$node"/{lib,log,cni}
    rm -f "$node"/{isolated,running}
    isolate "/sys/fs/cgroup/$1" node "$1" >>"$node/node.log" 2>&1 &
    echo $! >"$node/pid"
    await test -e "$node/isolated"
    ip link delete "$1" 2>/dev/null || true
    ip link add "$1" type veth peer name eth0 netns $!
    ip link set "$1" master hub up
    ip route replace "10.244.$number.0/24" via "10.200.0.1$number"
    ip neighbour flush dev hub
    await test -e "$node/running"
}

run_node() { # NODE
    local node=$state/$1 number=${1#node} pair
    prepare_router
    touch "$node/isolated"
    hostname "$1"
    mount --bind "$node/lib" /var/lib
    mount --bind "$node/log" /var/log
    # A kubelet would set these for the whole machine, so it gets plain files.
    for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 \
        kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
        kernel/keys/root_maxbytes=25000000; do
        echo "${pair#*=}" >"/run/${pair##*/}"
        mount --bind "/run/${pair##*/}" "/proc/sys/${pair%=*}"
    done
    mount --make-rshared /
    await ip link set eth0 up
    ip address add "10.200.0.1$number/24" dev eth0
    ip route add default via $hub
    cat >"$node/cni/pods.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
   "ipam": {"type": "host-local", "subnet": "10.244.$number.0/24"}}]}
END
    cat >"$node/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true # Lowering it requires CAP_SYS_RESOURCE.
cni = {bin_dir = "$tools/usr/lib/cni", conf_dir = "$node/cni"}
# A test can run a registry without TLS in the cluster's network.
registry.mirrors."$hub:5000".endpoint = ["http://$hub:5000"]
END
    # KubeletInUserNamespace lets the kubelet start without raising its limits.
    cat >"$node/kubelet.yaml" <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration,
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}},
 authorization: {mode: AlwaysAllow},
 clusterDNS: [$hub], clusterDomain: cluster.local, resolvConf: "",
 volumePluginDir: /var/lib/flex, cgroupsPerQOS: false,
 enforceNodeAllocatable: [], failSwapOn: false, oomScoreAdj: 0,
 evictionHard: {nodefs.available: "0%"}, imageGCHighThresholdPercent: 100,
 localStorageCapacityIsolation: false,
 featureGates: {KubeletInUserNamespace: true}}
END
    containerd --config "$node/containerd.toml" 2>>"$node/containerd.log" &
    await ctr version
    kubelet --config "$node/kubelet.yaml" --kubeconfig "$KUBECONFIG" \
        --node-ip "10.200.0.1$number" 2>>"$node/kubelet.log" &
    touch "$node/running"
    reap_orphans
}

case $verb in
    on | off | exec)
        [ "${CORRAL_TEST_CLUSTER-}" = "$dir" ] || {
            echo "$0: $verb works only inside \"$0 $dir run\"" >&2
            exit 2
        }
        ;;
esac

case $verb in
    tools) download_tools ;;
    up) start_cluster ;;
    control-plane) run_control_plane ;;
    on) boot_node "$1" ;;
    node) run_node "$1" ;;
    off) kill_cgroup "/sys/fs/cgroup/$1" ;;
    exec) exec nsenter -t "$(cat "$state/$1/pid")" --mount --net "${@:2}" ;;
    run) CORRAL_TEST_CLUSTER=$dir enter_system "$@" ;;
    down) stop_system ;;
    *)
        echo "$usage" >&2
        exit 2
        ;;
esac
