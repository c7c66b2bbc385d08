# A webhook must admit every new pod, including its own. When the node of its only pod is lost, the API server
# rejects the replacement, and from then on every other pod.
# Source: https://github.com/confidential-containers/cloud-api-adaptor/issues/305
name: pair-webhook-deadlock
about: A webhook that is down blocks the creation of its own pod.
cluster: {servers: 1, agents: 2, timing: fast}
objects:
  - file: ../manifests/policy-webhook.yaml
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: gate}
    webhooks:
      - name: gate.example.com
        admissionReviewVersions: [v1]
        sideEffects: None
        clientConfig: {service: {name: gate, namespace: policy}}
        rules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
        failurePolicy: Fail
timeline:
  - {at: 10s, crash: {pods: {app: gate}}}
  - {at: +20s, apply: {file: ../manifests/hello.yaml}}
expect:
  finally: [{pods-running: {count: 3, labels: {app: hello}}}]
  within: 60s
duration: 20s
remedy:
  about: A webhook that exempts its own namespace recovers from the loss of its pod.
  objects:
    - kind: ValidatingWebhookConfiguration
      metadata: {name: gate}
      webhooks:
        - name: gate.example.com
          namespaceSelector:
            matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [policy]}]
