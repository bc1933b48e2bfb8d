---
# Source: corral/templates/disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: corral
      app.kubernetes.io/instance: corral

---
# Source: corral/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
---
# Source: corral/templates/bootstrap.yaml
# Permits the creation of one ensemble. The pods add the key "created" as soon as
# the ensemble exists, and from then on a pod with an empty volume can only join.
# They add the key "peerSecret" as soon as all servers use the shared secret.
# The keys are absent here, so that upgrading or reapplying preserves them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: corral-bootstrap
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral

---
# Source: corral/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
rules:
  # The membership of the ensemble follows the desired replica count.
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [corral]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [corral-bootstrap]
    verbs: [get, patch]
  # No ensemble is created while the volume of a stopped pod may contain data.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
  # A pod that is about to stop must know which other pods are terminating.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
---
# Source: corral/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: corral
subjects:
  - kind: ServiceAccount
    name: corral

---
# Source: corral/templates/services.yaml
# Clients connect to this Service.
apiVersion: v1
kind: Service
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
spec:
  selector:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
  ports:
    - name: client
      port: 2181
---
# Source: corral/templates/services.yaml
# Publishes the DNS names that the pods use to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: corral-headless
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
  ports:
    - name: client
      port: 2181
    - name: quorum
      port: 2888
    - name: election
      port: 3888

---
# Source: corral/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: corral
  labels:
    app.kubernetes.io/name: corral
    app.kubernetes.io/instance: corral
  annotations:
    # Lets "helm upgrade" detect whether the pods would restart.
    checksum/pod-template: "02fd23715a9fa23b90bed9c4b90aa6c3845ecc14c50cb99703a977e8cbd151df"
spec:
  replicas: 3
  serviceName: corral-headless
  # No pod is ready without a quorum, so the pods must start together. Updates
  # still replace one pod at a time.
  podManagementPolicy: Parallel
  # An update waits until DNS caches have the new address of a replaced pod.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: corral
      app.kubernetes.io/instance: corral
  template:
    metadata:
      labels:
        app.kubernetes.io/name: corral
        app.kubernetes.io/instance: corral
    spec:
      serviceAccountName: corral
      # Kubernetes would fill in this deprecated alias and keep it after a rollback
      # to a manifest without the account, whose pods could then not be created.
      serviceAccount: corral
      automountServiceAccountToken: true
      # QUORUM_WAIT_SECONDS, plus the time to leave the ensemble and to drain.
      terminationGracePeriodSeconds: 345
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: corral
              app.kubernetes.io/instance: corral
      containers:
        - name: corral
          image: corral
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          command: [corral-pod, start]
          lifecycle:
            preStop:
              exec:
                command: [corral-pod, leave]
          env:
            - name: SERVICE
              value: corral-headless
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: DOMAIN
              value: $(NAMESPACE).svc
            - name: BOOTSTRAP_CONFIGMAP
              value: corral-bootstrap
            - name: QUORUM_WAIT_SECONDS
              value: "300"
            - name: CORRAL_SOCKET
              value: /dev/shm/corral-data.sock
            - name: PASSWORD_FILE
              value: /secret/password
            - name: PASSWORD
              valueFrom:
                secretKeyRef:
                  name: corral
                  key: password
            - name: CORRAL_AUTH
              value: digest:super:$(PASSWORD)
            - name: CONFIG
              value: |
                admin.serverAddress=0.0.0.0
                quorumListenOnAllIPs=true
                readyWithoutVotersMs=0
          ports:
            - name: client
              containerPort: 2181
            - name: http
              containerPort: 8080
          # Allows up to an hour for loading a large data set.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            failureThreshold: 3600
          # Restarts a server that has stopped responding.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod is ready while it can serve clients and its disk responds. A
          # server with a full disk stays ready, because it still serves reads
          # and keeps sessions alive.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=disk
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /secret
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: corral
            defaultMode: 288 # 0440
            items: [{key: password, path: password}]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
