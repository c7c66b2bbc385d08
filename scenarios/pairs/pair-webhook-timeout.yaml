# A webhook for every resource ignores failures, but only after its timeout. When its node is lost, each Lease renewal
# takes longer than the controller manager waits. Without a leader, no controller removes the webhook's dead endpoint.
# Source: https://github.com/kubernetes/kubernetes/issues/90217
name: pair-webhook-timeout
about: A silent webhook with failurePolicy Ignore costs the controllers their Lease.
cluster: {servers: 1, agents: 2, timing: default}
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
        rules: [{apiGroups: ['*'], apiVersions: ['*'], operations: [CREATE, UPDATE], resources: ['*']}]
        failurePolicy: Ignore
        timeoutSeconds: 10
timeline:
  - {at: 10s, crash: {host: {pods: {app: gate}}, silently: true}}
expect:
  finally:
    # The controllers must notice the lost node, and the other must stay Ready.
    - cel: "nodes.exists_one(n, !n.hasCondition('Ready'))"
  within: 90s
duration: 20s
remedy:
  about: With a short timeout, the controllers keep their Lease while a webhook is silent.
  # The webhook's timeout must be shorter than that of a Lease renewal.
  # Source: https://github.com/gardener/gardener/pull/7902
  objects:
    - {kind: ValidatingWebhookConfiguration, metadata: {name: gate}, webhooks: [{name: gate.example.com, timeoutSeconds: 3}]}
