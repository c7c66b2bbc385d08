# The remedy for outage-webhook-deadlock: a namespaceSelector exempts the webhook's own pods.
name: outage-webhook-deadlock-remedy
about: A webhook that exempts its own namespace recovers from the loss of its pod.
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
        namespaceSelector:
          matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [policy]}]
timeline:
  - {at: 10s, crash: {pods: {app: gate}}}
  - {at: +20s, apply: {file: ../manifests/hello.yaml}}
expect:
  finally: [{pods-running: {count: 3, labels: {app: hello}}}]
  within: 60s
duration: 20s
