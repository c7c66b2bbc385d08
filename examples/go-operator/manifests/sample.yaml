apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: expandable }
provisioner: drydock.dev/local-path
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
---
apiVersion: example.drydock.dev/v1
kind: Database
metadata: { name: db }
spec: { replicas: 2, storage: 1Gi, storageClassName: expandable }
