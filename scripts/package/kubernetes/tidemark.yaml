# Three brokers with TLS and a login. core/docs/kubernetes.md has the steps.
# The Secret `tidemark` must exist, with the keys cluster.secret and admin.password.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tidemark
data:
  config.lua: |
    local brokers = 3 -- as `replicas` of the StatefulSet
    local outside_host = "127.0.0.1" -- see outside.yaml

    local id = tonumber(env("POD_NAME"):match("%d+$"))
    local namespace = env("POD_NAMESPACE")
    local function host(n)
      return "tidemark-" .. n .. ".tidemark-brokers." .. namespace .. ".svc"
    end
    local service = "tidemark." .. namespace
    local tls = { names = { "tidemark", service, service .. ".svc", service .. ".svc.cluster.local" } }

    node = { id = id }
    cluster = { peers = {}, secret = secret("file:/etc/tidemark-secret/cluster.secret") }
    for n = 0, brokers - 1 do
      table.insert(cluster.peers, n .. "@" .. host(n) .. ":9093")
    end
    listeners = {
      { name = "INSIDE", bind = "[::]:9092", advertise = host(id), tls = tls, sasl = true },
      { name = "OUTSIDE", bind = "[::]:9094", advertise = outside_host .. ":" .. (30090 + id),
        tls = "auto", sasl = true },
      { name = "WEB", bind = "[::]:9644", advertise = "localhost", tls = "auto", http = true, console = true },
    }
    security = {
      superusers = { "User:admin" },
      users = { admin = { password = secret("file:/etc/tidemark-secret/admin.password") } },
    }
    plugins = { path = "." } -- a plugin is a further key of this ConfigMap

    topics = { users = { partitions = 4 } }
---
# The names of the brokers. They must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: tidemark-brokers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: tidemark }
  ports:
    - { name: inside, port: 9092 }
    - { name: peers, port: 9093 }
---
# The bootstrap address of clients inside Kubernetes: tidemark:9092.
apiVersion: v1
kind: Service
metadata:
  name: tidemark
spec:
  selector: { app: tidemark }
  ports:
    - { name: inside, port: 9092 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidemark
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: tidemark }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidemark
spec:
  replicas: 3
  serviceName: tidemark-brokers
  # No broker gets ready without the others, so all must start at once.
  podManagementPolicy: Parallel
  # Gives name servers and clients time to learn a restarted pod's address.
  minReadySeconds: 30
  selector:
    matchLabels: { app: tidemark }
  template:
    metadata:
      labels: { app: tidemark }
    spec:
      automountServiceAccountToken: false
      # A Service named kafka would add KAFKA_* variables.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: tidemark }
      containers:
        - name: tidemark
          image: localhost/tidemark:0.12.0 # replace localhost with your registry
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          ports:
            - { name: inside, containerPort: 9092 }
            - { name: peers, containerPort: 9093 }
            - { name: outside, containerPort: 9094 }
            - { name: web, containerPort: 9644 }
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # A start may take an hour to recover, or to wait for the other brokers.
          startupProbe:
            httpGet: { scheme: HTTPS, port: web, path: / }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          # Not /health: a restart does not help a broker that lacks a majority.
          livenessProbe:
            httpGet: { scheme: HTTPS, port: web, path: / }
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means that its replicas are in sync, so the next pod may stop.
          readinessProbe:
            exec: { command: [tidemark, health, --data, /var/lib/tidemark] }
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /var/lib/tidemark }
            - { name: config, mountPath: /etc/tidemark, readOnly: true }
            - { name: secret, mountPath: /etc/tidemark-secret, readOnly: true }
      volumes:
        - name: config
          configMap: { name: tidemark }
        - name: secret
          secret: { secretName: tidemark, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
