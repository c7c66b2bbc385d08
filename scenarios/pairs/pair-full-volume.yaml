# On 31 October 2022, the log of a JupyterHub filled the 10 GB volume that also had its database, and logins failed.
# The operators compressed the log and expanded the volume. Here, each request logs as much as thousands did.
# Source: https://github.com/2i2c-org/incident-reports/blob/main/reports/2022-10-31-utoronto-500-errors-db-full.pdf
name: pair-full-volume
about: A log fills the volume of the hub's database, and the hub fails all requests.
cluster: {servers: 1, control-plane: lean, timing: default, agents: 1, provider: disks}
objects:
  - apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: expandable}
    provisioner: disks.example.com
    allowVolumeExpansion: true
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: db}
    spec: {storageClassName: expandable, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: hub}
    spec:
      replicas: 1
      selector: {matchLabels: {app: hub}}
      template:
        metadata: {labels: {app: hub}}
        spec:
          volumes: [{name: db, persistentVolumeClaim: {claimName: db}}]
          containers:
            - name: hub
              image: hub
              volumeMounts: [{name: db, mountPath: /srv}]
  - {apiVersion: v1, kind: Service, metadata: {name: hub}, spec: {selector: {app: hub}, ports: [{port: 80}]}}
behaviours:
  - {image: hub, uses: {volume: 8Gi}, serve: {cpu: 5ms, leaves: {volume: 10Mi}}}
workload: {service: [{name: hub, rate: [{per-second: 10}, {at: 50s, per-second: 0}]}]}
expect:
  bounds: {longest-outage: 5s}
duration: 50s
remedy:
  about: The claim is expanded to 60 GiB while the hub runs, which holds all that the requests write.
  timeline:
    - {at: 15s, patch: {pvc: db, merge: {spec: {resources: {requests: {storage: 60Gi}}}}}}
