# On 11 December 2024, OpenAI rolled out a telemetry agent that sent expensive API requests from every node. The API
# servers were saturated, which also kept the operators from removing the agent. Lists of all pods stand for those
# requests here. The failure of DNS that followed is not part of this scenario.
# Source: https://failure-modes.dev/library/fm-009
name: pair-api-overload
about: A new DaemonSet lists all pods from every node, and the API server becomes too slow for kubectl.
cluster:
  servers: 1
  agents: 3
  timing: default
  # The costs are high, so that three nodes load the server as thousands would.
  api-server: {request-cost: 5ms, list-cost-per-kib: 40ms}
timeline:
  # With these costs, the control plane needs about 15 s for its own first lists.
  - {at: 30s, api-load: {name: kubectl, list: namespaces, every: 1s, for: 20s}}
  - {at: +0s, api-load: {name: telemetry, per-pod: {app: telemetry}, list: pods, every: 250ms, for: 20s}}
  - {at: +2s, apply: {file: ../manifests/telemetry.yaml}}
expect:
  bounds: {api-latency: {kubectl: 3s}, api-availability: {kubectl: 100%}}
duration: 50s
remedy:
  about: Flow control rejects most lists of the DaemonSet, so that kubectl stays fast.
  # The agent gets a small priority level of its own. Deckhouse also has a FlowSchema for the lists of a node agent:
  # https://github.com/deckhouse/deckhouse/pull/3530
  objects:
    - apiVersion: flowcontrol.apiserver.k8s.io/v1
      kind: PriorityLevelConfiguration
      metadata: {name: telemetry}
      spec:
        type: Limited
        # Without a borrowing limit, the level would get the idle seats of the others.
        limited: {nominalConcurrencyShares: 2, borrowingLimitPercent: 0, limitResponse: {type: Reject}}
    - apiVersion: flowcontrol.apiserver.k8s.io/v1
      kind: FlowSchema
      metadata: {name: telemetry}
      spec:
        priorityLevelConfiguration: {name: telemetry}
        rules:
          - subjects: [{kind: ServiceAccount, serviceAccount: {name: telemetry, namespace: default}}]
            resourceRules: [{verbs: [list], apiGroups: ['*'], resources: ['*'], clusterScope: true}]
