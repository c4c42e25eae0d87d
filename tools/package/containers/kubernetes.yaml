# Three secured nodes. docs/operate/containers.md tells how to make the Secret `parley`.

# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: parley
spec:
  selector: {app.kubernetes.io/name: parley}
  ports:
    - {name: client, port: 7400}
    - {name: console, port: 7402}
    - {name: redis, port: 7403}
    - {name: api, port: 7404}
---
# For the nodes, which need each other's names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: parley-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: parley}
  ports:
    - {name: peer, port: 7401}
    - {name: gossip, port: 7401, protocol: UDP}
---
# A quorum needs two of a key's three replicas, however many nodes there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: parley
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: parley}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parley
spec:
  serviceName: parley-peers
  replicas: 3
  # The first node of a new cluster is not ready before the other seeds have answered.
  podManagementPolicy: Parallel
  # Older releases of Kubernetes ignore this pause in a rollout of parallel pods.
  minReadySeconds: 10
  # With Delete, scaling down would erase the data of nodes that are still members.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: parley}
  template:
    metadata:
      labels: {app.kubernetes.io/name: parley}
    spec:
      automountServiceAccountToken: false
      # The variables of a Service named parleyd would be taken for settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        # This group may write to the volume and read the secret.
        fsGroup: 7400
        # Otherwise each start would open the data directory to the group again.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: parley}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: parley}
      containers:
        - name: parleyd
          image: registry.example/parley:VERSION  # where you have pushed the image
          # The rack is the zone. A pod that is given none is a rack by itself, like its machine.
          command: [sh, -c, 'PARLEYD_RACK=${ZONE:-$PARLEYD_RACK} exec parleyd "$@"', parleyd]
          env:
            # By its name, a pod that has lost its volume takes its former place.
            - name: PARLEYD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PARLEYD_RACK
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: PARLEYD_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: PARLEYD_SEED
              value: parley-0.parley-peers,parley-1.parley-peers,parley-2.parley-peers
            - name: PARLEYD_SECRET_FILE
              value: /run/secrets/parley/parley.secret
            - name: PARLEYD_TLS_NAME
              value: >-
                parley,
                parley.$(NAMESPACE),
                parley.$(NAMESPACE).svc,
                parley.$(NAMESPACE).svc.cluster.local
            - name: PARLEYD_REDIS_PORT
              value: "7403"
            # The nodes in each pod. Request two cores and 1Gi for each, and set a memory limit.
            # "auto" counts the limits and not the requests, so without any it takes the machine.
            - name: PARLEYD_NODES
              value: "1"
            # For `kubectl exec parley-0 -- parley ...`.
            - name: PARLEY_SECRET_FILE
              value: /run/secrets/parley/parley.secret
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: gossip, containerPort: 7401, protocol: UDP}
            - {name: console, containerPort: 7402}
            - {name: redis, containerPort: 7403}
            - {name: api, containerPort: 7404}
          # The Service goes on sending clients for a moment after a pod is deleted.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          startupProbe:
            httpGet: {path: /healthz, port: console}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /healthz, port: console}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 18
          readinessProbe:
            httpGet: {path: /readyz, port: console}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/parley}
            # With a subPath, a changed Secret would not arrive.
            - {name: secret, mountPath: /run/secrets/parley, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: secret
          secret: {secretName: parley, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 30Gi}
