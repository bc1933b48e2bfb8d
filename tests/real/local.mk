EXTRA_DIST += \
	tests/real/kubernetes-cluster.sh \
	tests/real/kubernetes_cluster.py \
	tests/real/kubernetes_installation.py \
	tests/real/test_kubernetes.py \
	tests/real/test_kubernetes_chart.py \
	tests/real/test_kubernetes_faults.py \
	tests/real/test_kubernetes_secure.py \
	tests/real/test_kubernetes_smoke.py
EXTRA_DIST += \
	tests/real/compose/alone.yml \
	tests/real/compose/bitnami.yml \
	tests/real/compose/confluent.yml \
	tests/real/compose/official.yml \
	tests/real/docker-engine.sh \
	tests/real/docker_compose.py \
	tests/real/namespaces.sh \
	tests/real/real_system.py \
	tests/real/systemd-machine.sh \
	tests/real/systemd_server.py \
	tests/real/systemd_service.py \
	tests/real/test_docker.py \
	tests/real/test_dockerfile.py \
	tests/real/test_systemd_backup.py \
	tests/real/test_release.py \
	tests/real/test_systemd.py tests/real/test_systemd_join.py \
	tests/real/test_systemd_secure.py
EXTRA_DIST += \
	tests/real/replaced_servers.py \
	tests/real/test_kubernetes_replace.py \
	tests/real/test_systemd_replace.py \
	tests/real/zookeeper/altinity.yaml \
	tests/real/zookeeper/bitnami.yaml \
	tests/real/zookeeper/entrypoint.sh \
	tests/real/zookeeper/healthcheck.sh \
	tests/real/zookeeper/zkEnv.sh \
	tests/real/zookeeper_image.py \
	tests/real/zookeeper_statefulset.py
EXTRA_DIST += \
	tests/real/delegate-memory.sh \
	tests/real/test_cgroup_v2.py \
	tests/real/virtual_machine.py
