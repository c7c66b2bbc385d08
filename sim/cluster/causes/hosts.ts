import { simulatedError, simulatedWarning, type CauseEntries } from './entry.ts';

export const hostCauses = {
  'single-replica': {
    ...simulatedError,
    field: 'spec.replicas',
    patch: 'replica',
    text: 'The only pod of a workload lost its node, was evicted, or was replaced by its StatefulSet. Nothing serves until the replacement is ready.',
  },
  'shared-node': {
    ...simulatedError,
    field: 'pod.topologySpreadConstraints',
    patch: 'replica',
    details: ['topologyKey'],
    text: 'All replicas were on the node that failed. The scheduler only prefers to spread pods, unless a constraint requires it.',
  },
  'shared-zone': {
    ...simulatedError,
    field: 'pod.topologySpreadConstraints',
    patch: 'replica',
    details: ['topologyKey'],
    text: 'All replicas were in the zone that failed, because they are tied to it or nothing requires a spread over zones.',
  },
  'zone-failure': {
    ...simulatedError,
    traits: ['host-failure', 'detected-late'],
    text: 'All nodes of a zone failed, and no pod in another zone was serving.',
  },
  'node-failure': {
    ...simulatedError,
    traits: ['host-failure', 'detected-late'],
    text: 'A node lost power, stopped responding or was cut off. Its pods stay in the endpoints until Kubernetes detects that.',
  },
  'node-not-ready': {
    ...simulatedError,
    traits: ['host-failure', 'detected-late'],
    text: 'The control plane considered a node lost, and removed its pods from the endpoints.',
  },
  'node-pressure': {
    ...simulatedError,
    text: 'The kubelet evicted pods because its node ran short of a resource. Pods that use more than they request are evicted first.',
  },
  'spot-reclaim': {
    ...simulatedError,
    field: 'pod.nodeSelector',
    patch: 'replica',
    traits: ['detected-late'],
    text: 'The provider reclaimed the spot nodes of the pods. A PodDisruptionBudget does not delay that.',
  },
  'not-evicted': {
    ...simulatedError,
    field: 'pod.tolerations',
    details: ['isUnlimited'],
    traits: ['decisive'],
    text: "A pod on a lost node was not replaced, because it tolerates the node's taint for longer than the default of five minutes.",
  },
  'stuck-terminating': {
    ...simulatedError,
    text: 'A pod of a StatefulSet was on a lost node. It is not replaced until the node returns or is deleted, because it may still be running.',
  },
  'capacity-loss': {
    ...simulatedWarning,
    field: 'spec.strategy',
    details: ['replicas', 'available'],
    text: 'A workload kept serving, but lacked replicas for over a minute. Either their replacement was blocked, or more than half were down on healthy nodes. The detail `trigger` names what blocked it. The eviction of a pod without a controller also has this cause.',
  },
  quorum: {
    ...simulatedError,
    patch: 'replica',
    restsOn: 'quorum',
    text: 'Fewer members were up than the Service needs to respond. The detail `trigger` names the cause that stopped the others.',
  },
  chaos: {
    ...simulatedError,
    text: 'A Chaos Mesh experiment in the manifests stopped the pods or disturbed their network.',
  },
} as const satisfies CauseEntries;
