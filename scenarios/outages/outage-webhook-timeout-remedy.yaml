# The remedy for outage-webhook-timeout: the webhook's timeout is shorter than that of a Lease renewal.
# Source: https://github.com/gardener/gardener/pull/7902
name: outage-webhook-timeout-remedy
about: With a short timeout, the controllers keep their Lease while a webhook is silent.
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
        timeoutSeconds: 3
timeline:
  - {at: 10s, crash: {host: {pods: {app: gate}}, silently: true}}
expect:
  finally:
    # The controllers must notice the lost node, and the other must stay Ready.
    - cel: "nodes.exists_one(n, !n.hasCondition('Ready'))"
  within: 90s
duration: 20s
