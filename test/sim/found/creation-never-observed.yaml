# Controllers created objects that were deleted again while their informers' watches were interrupted. No event
# ever arrived for these objects, so nothing created them again. Run with seed 1.
name: creation-never-observed
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: old}
    spec: &storage {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: writer}
    spec:
      containers: &containers [{name: main, image: web}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: old}}]
timeline:
  - {at: 3s, delete: {pod: writer, grace-period: 0s}}
  - {at: +200ms, skip-events: {component: controller-manager, resource: pods, for: 4s}}
  - {at: +0s, delete: {persistentvolumeclaim: old}}
  - {when: {cel: "size(pods) == 1"}, drain: agent-1}
  - {at: +500ms, uncordon: agent-1}
  - {at: 9s, skip-events: {component: controller-manager, resource: serviceaccounts, for: 3s}}
  - {at: +0s, skip-events: {component: controller-manager, resource: configmaps, for: 3s}}
  - {at: +0s, skip-events: {component: controller-manager, resource: endpoints, for: 3s}}
  - {at: +0s, skip-events: {component: controller-manager, resource: replicasets, for: 3s}}
  - {at: +0s, skip-events: {component: controller-manager, resource: persistentvolumeclaims, for: 3s}}
  - {at: +0s, apply: {apiVersion: v1, kind: Namespace, metadata: {name: team}}}
  - {at: +0s, apply: {apiVersion: v1, kind: Service, metadata: {name: idle}, spec: {selector: {app: idle}, ports: [{port: 80}]}}}
  - at: +0s
    apply:
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template: {metadata: {labels: {app: web}}, spec: {containers: *containers}}
  - at: +0s
    apply:
      apiVersion: v1
      kind: Pod
      metadata: {name: work}
      spec:
        containers: *containers
        nodeSelector: {pool: none}
        volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: *storage}}}]
  - {at: +1s, delete: {serviceaccount: default, namespace: team}}
  - {at: +0s, delete: {configmap: kube-root-ca.crt, namespace: team}}
  - {at: +0s, delete: {endpoints: idle}}
  - {at: +0s, delete: {replicaset: web-79b998df8f}}
  - {at: +0s, patch: {persistentvolumeclaim: work-data, merge: {metadata: {finalizers: null}}}}
  - {at: +0s, delete: {persistentvolumeclaim: work-data}}
expect:
  eventually:
    - {name: volume, cel: "size(persistentvolumes) == 0", within: 15s}
    - {name: account, cel: "serviceaccounts.exists(a, a.metadata.namespace == 'team')", within: 15s}
    - {name: root-ca, cel: "configmaps.exists(c, c.metadata.namespace == 'team')", within: 15s}
    - {name: endpoints, cel: "endpoints.exists(e, e.metadata.name == 'idle')", within: 15s}
    - {name: replicaset, cel: "size(replicasets) == 1", within: 15s}
    - {name: claim, cel: "size(persistentvolumeclaims) == 1", within: 15s}
duration: 1s
