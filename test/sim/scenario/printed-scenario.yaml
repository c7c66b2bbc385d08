# Text that YAML 1.1 and 1.2 read differently, or that needs quotes when it is printed.
name: no
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: n}
    data: {on: yes, note: "It says:\nhello", long: "two
lines"}
  - <<: {apiVersion: v1, kind: Pod}
    metadata: {name: web}
    spec:
      hostNetwork: yes
      containers: [{name: main, image: web}]
      volumes: [{name: settings, configMap: {name: n, defaultMode: 0644}}]
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: lamps.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {kind: Lamp, plural: lamps}
      versions:
        - name: v1
          served: yes
          storage: yes
          schema:
            openAPIV3Schema:
              type: object
              properties:
                spec:
                  type: object
                  x-kubernetes-preserve-unknown-fields: yes
                  properties: {lit: {type: boolean}, mode: {type: string, enum: [on, off]}}
  - {apiVersion: example.com/v1, kind: Lamp, metadata: {name: desk}, spec: {lit: on, mode: off, untyped: n}}
timeline:
  - {at: 2s, patch: {lamp: desk, merge: {spec: {lit: off, mode: on}}}}
  - {at: +0s, patch: {configmap: n, json: [{op: add, path: /immutable, value: yes}]}}
expect: {always: []}
duration: 1s
