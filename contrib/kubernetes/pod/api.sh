# shellcheck shell=sh
# Reads and updates objects through the Kubernetes API.
# shellcheck disable=SC2154 # corral-pod sets the variables.

api_denied=100 # curl does not use this status.

# Sends a request for a resource in the pod's namespace, and prints the response
# without whitespace. Returns $api_denied if the object or the permission is
# missing. The token is piped to keep it off the command line.
api() { # GROUP RESOURCE [CURL_OPTION...]
    address=${KUBERNETES_SERVICE_HOST-}
    case $address in *:*) address="[$address]" ;; esac
    namespace=$(cat "$account/namespace") || return
    url=https://$address:${KUBERNETES_SERVICE_PORT-}/$1/namespaces/$namespace/$2
    shift 2
    response=$(echo "Authorization: Bearer $(cat "$account/token")" |
        curl --fail --silent --show-error --globoff --noproxy '*' --max-time 5 \
            --cacert "$account/ca.crt" --header @- --write-out '%{http_code}' \
            "$@" "$url") ||
        case $response in 40[134]) return "$api_denied" ;; *) return 1 ;; esac
    echo "${response%???}" | tr -d ' \n'
}

# Prints the desired replica count. The API omits the field if it is zero.
desired_replicas() {
    scale=$(api apis/apps/v1 "statefulsets/$statefulset/scale") || return
    case $scale in
        *'"spec":{}'*) echo 0 ;;
        *) echo "$scale" | sed -n 's/.*"spec":{"replicas":\([0-9]*\)}.*/\1/p' |
            grep . ;;
    esac
}

# Prints the keys and values of the bootstrap ConfigMap.
bootstrap_data() {
    object=$(api api/v1 "configmaps/$configmap") || return
    echo "$object" | sed -n 's/.*"data":{\([^}]*\)}.*/\1/p'
}

# Prints "created" if the ensemble has ever existed, and otherwise "new".
bootstrap_state() {
    recorded=$(bootstrap_data) || return
    case $recorded in
        *'"created":"'*) echo created ;;
        *) echo new ;;
    esac
}

# Prints the volume claims of the pods beyond the replica count. These pods are
# not running, so they cannot report whether their volumes contain data.
retained_claims() { # COUNT
    claims=$(api api/v1 persistentvolumeclaims) || return
    echo "$claims" | grep -o '"metadata":{"name":"[^"]*' | sed 's/.*"//' |
        grep -x "data-$statefulset-[0-9]*" |
        awk -F - -v count="$1" '$NF >= count' | paste -sd ' ' -
}

# Tells future pods with empty volumes that the ensemble exists, and whether all
# of its servers use the shared secret.
record_bootstrap_state() {
    wanted='"created":"true"'
    ! secret_is_required || wanted=$wanted',"peerSecret":"required"'
    recorded=$(bootstrap_data) || return
    case $recorded in *"$wanted"*) return ;; esac
    api api/v1 "configmaps/$configmap" --request PATCH \
        --header 'Content-Type: application/merge-patch+json' \
        --data "{\"data\":{$wanted}}" >/dev/null
}

# Prints "POD terminating" or "POD ready" for each pod that is serving. The
# endpoints reveal the states without the permission to read other pods.
pod_states() {
    slices=$(api apis/discovery.k8s.io/v1 endpointslices --get --data \
        "labelSelector=kubernetes.io/service-name=${SERVICE%%.*}") || return
    echo "$slices" | grep -o '"conditions":{[^}]*},"hostname":"[^"]*' | sed -n \
        -e 's/.*"serving":true,"terminating":true.*"\(.*\)/\1 terminating/p' \
        -e 's/.*"serving":true.*"\(.*\)/\1 ready/p'
}
