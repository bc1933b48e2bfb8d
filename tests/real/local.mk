EXTRA_DIST += \
	tests/real/kubernetes-cluster.sh \
	tests/real/kubernetes_cluster.py \
	tests/real/kubernetes_installation.py \
	tests/real/test_kubernetes.py \
	tests/real/test_kubernetes_faults.py
