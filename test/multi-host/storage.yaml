# The workloads of storage.test.ts, which replaces the names in double braces.
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: { name: disks.drydock.test }
spec: { attachRequired: true }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: driver }
spec:
  selector: { matchLabels: { app: driver } }
  template:
    metadata: { labels: { app: driver } }
    spec:
      containers:
        - name: driver
          image: host
          command: ['{{node}}', test/multi-host/storage-driver.ts]
          workingDir: '{{source}}'
          env:
            - { name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          securityContext: { privileged: true }
          # The default path would create a file in this machine's /dev.
          terminationMessagePath: /tmp/termination-log
          volumeMounts:
            - { name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional }
            - { name: plugins, mountPath: /var/lib/kubelet/plugins, mountPropagation: Bidirectional }
            - { name: registration, mountPath: /registration }
            - { name: device-plugins, mountPath: /var/lib/kubelet/device-plugins }
            - { name: cdi, mountPath: /cdi }
            - { name: dev, mountPath: /dev }
            - { name: disks, mountPath: /disks }
            - { name: node, mountPath: '{{node}}' }
            - { name: source, mountPath: '{{source}}' }
      volumes:
        - { name: pods, hostPath: { path: /var/lib/kubelet/pods, type: Directory } }
        - { name: plugins, hostPath: { path: /var/lib/kubelet/plugins, type: Directory } }
        - { name: registration, hostPath: { path: /var/lib/kubelet/plugins_registry, type: Directory } }
        - { name: device-plugins, hostPath: { path: /var/lib/kubelet/device-plugins, type: Directory } }
        - { name: cdi, hostPath: { path: /var/run/cdi, type: DirectoryOrCreate } }
        - { name: dev, hostPath: { path: /dev } }
        - { name: disks, hostPath: { path: '{{directory}}' } }
        - { name: node, hostPath: { path: '{{node}}' } }
        - { name: source, hostPath: { path: '{{source}}' } }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk }
spec:
  accessModes: [ReadWriteOnce]
  capacity: { storage: 256Mi }
  csi: { driver: disks.drydock.test, volumeHandle: disk, fsType: ext4 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: postgres }
spec:
  selector: { matchLabels: { app: postgres } }
  template:
    metadata: { labels: { app: postgres } }
    spec:
      # Only the out-of-service taint moves the pod, however long a restart takes.
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute }
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch }
      containers:
        - name: postgres
          image: drydock.test/postgres:1
          command:
            - sh
            - -ec
            - |
              [ -e "$PGDATA/PG_VERSION" ] || initdb --no-locale --no-sync
              exec postgres -c unix_socket_directories=/tmp
          env:
            - { name: PGDATA, value: /data/postgres }
            - { name: PGHOST, value: /tmp }
            - { name: PATH, value: '/usr/lib/postgresql/15/bin:/usr/bin:/bin' }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: dumps, mountPath: /dumps }
      volumes: [{ name: dumps, nfs: { server: up.test, path: '{{directory}}/export' } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: '', accessModes: [ReadWriteOnce], resources: { requests: { storage: 256Mi } } }
---
apiVersion: v1
kind: Pod
metadata: { name: waiting }
spec:
  nodeName: h2
  tolerations: [{ operator: Exists }]
  containers: [{ name: main, image: host, command: ['true'], volumeMounts: [{ name: v, mountPath: /v }] }]
  volumes: [{ name: v, nfs: { server: down.test, path: / } }]
---
apiVersion: v1
kind: Pod
metadata: { name: local }
spec:
  nodeName: h2
  restartPolicy: Never
  tolerations: [{ operator: Exists }]
  containers: [{ name: main, image: host, command: [mkdir, /v/inner], volumeMounts: [{ name: v, mountPath: /v }] }]
  volumes:
    - name: v
      ephemeral:
        volumeClaimTemplate:
          spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
