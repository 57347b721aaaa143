# Five replicas that store their state, with mutual TLS, for Kubernetes. Run this in the folder of this file:
#
#   epaxos-tui certs certs --config config.json
#   kubectl apply --kustomize .
#
# The image must be in a registry that the cluster reaches. It contains the names epaxos-0.epaxos to
# epaxos-4.epaxos, so the names of the StatefulSet and of its service must stay as they are.
#
# If R2 has lost its volume, set JOIN below to --join, apply again, and delete its pod. Then admit it:
#
#   kubectl exec epaxos-2 -- epaxos-operator members replace 2
apiVersion: v1
kind: Service
metadata:
  name: epaxos
  labels: {app: epaxos}
spec:
  # The replicas find each other by name. They must do so before they are ready: a replica is ready
  # when it reaches a majority.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: epaxos}
  ports:
    - {name: grpc, port: 9000}
    - {name: metrics, port: 9090}
---
# Clients connect to this service, with a certificate from the folder certs. It forwards them to replicas that are ready.
apiVersion: v1
kind: Service
metadata:
  name: epaxos-client
  labels: {app: epaxos}
spec:
  selector: {app: epaxos}
  ports:
    - {name: grpc, port: 9000}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: epaxos
  labels: {app: epaxos}
spec:
  serviceName: epaxos
  replicas: 5
  # A replica is not ready before its peers have started, so all must start at once.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: epaxos}
  template:
    metadata:
      labels: {app: epaxos}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9090"
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: epaxos}
      containers:
        - name: replica
          image: epaxos-tui
          command: [sh, -c]
          args:
            - >-
              exec epaxos-tui replica --id auto --config /etc/epaxos/config.json --data /data
              --listen 9000 --metrics-listen 9090
              --tls-ca /certs/ca.pem --tls-cert /certs/replica.pem --tls-key /certs/replica.key $JOIN
          env:
            # Empty for a new cluster. With --join, a replica without data waits until you admit it.
            - {name: JOIN, value: ""}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports:
            - {name: grpc, containerPort: 9000}
            - {name: metrics, containerPort: 9090}
          # The probes use HTTP, because the gRPC probes of Kubernetes cannot use TLS.
          # A replica that loads a large state does not answer yet.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            # The quota of the store follows from this limit.
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            # A replica does not see the keys of the others.
            - {name: certs, mountPath: /certs/ca.pem, subPath: ca.pem}
            - {name: certs, mountPath: /certs/replica.pem, subPathExpr: $(POD).pem}
            - {name: certs, mountPath: /certs/replica.key, subPathExpr: $(POD).key}
            - {name: certs, mountPath: /certs/operator.pem, subPath: operator.pem}
            - {name: certs, mountPath: /certs/operator.key, subPath: operator.key}
      volumes:
        - name: certs
          secret: {secretName: epaxos-certs}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 4Gi}
---
# Five replicas tolerate two failures. Maintenance may cause one of them.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: epaxos
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: epaxos}
