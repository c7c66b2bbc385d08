import { simulatedError, staticError, staticWarning, type CauseEntries } from './entry.ts';

export const startCauses = {
  unschedulable: {
    ...simulatedError,
    field: 'pod.affinity',
    patch: 'replica',
    details: ['constraint'],
    text: "No node could run a pod. The message has the scheduler's reasons, such as a lack of capacity or a required anti-affinity.",
  },
  preemption: {
    ...simulatedError,
    field: 'pod.priorityClassName',
    patch: 'replica',
    traits: ['decisive'],
    text: 'Pods with a higher priority displaced the pods, or took the capacity that their replacements needed.',
  },
  'volume-pinned': {
    ...simulatedError,
    patch: 'replica',
    text: 'A pod could not move, because its volume is tied to a node or zone in which the pod cannot run.',
  },
  'volume-attach': {
    ...simulatedError,
    field: 'spec.strategy',
    patch: 'replica',
    text: 'A pod waited for a disk that attaches to one node at a time, and was still attached to another.',
  },
  'repeated-claim': {
    ...staticWarning,
    field: 'pod.volumes',
    text: 'Two volumes of a pod name one claim. Before Kubernetes 1.35, such a pod can stay in ContainerCreating.',
  },
  'image-pull': {
    ...simulatedError,
    field: 'container.imagePullPolicy',
    patch: 'container',
    details: ['container', 'imagePullPolicy'],
    traits: ['decisive'],
    text: "A container's image could not be pulled. With `imagePullPolicy: Always`, a copy on the node does not help while the registry is down.",
  },
  'pull-secret': {
    ...staticWarning,
    field: 'pod.imagePullSecrets',
    text: "The manifests have credentials for an image's registry, but neither the pod nor its ServiceAccount lists a pull secret. The pull fails unless the image is public or the cluster supplies credentials.",
  },
  'resource-unit': {
    ...staticWarning,
    field: 'container.resources',
    text: 'A quantity seems to have the wrong unit. Examples are `cpu: 500` for `500m`, `memory: 512Gi` beside one core, and `memory: 512m` for `512Mi`.',
  },
  'missing-reference': {
    ...simulatedError,
    traits: ['decisive'],
    text: 'An object or a key that is needed does not exist. A whole object counts as missing only if the input has a nearly identical name, if `--complete` is set, or if the new version deletes it.',
  },
  'security-context': {
    ...simulatedError,
    field: 'container.securityContext',
    details: ['container'],
    traits: ['decisive'],
    text: 'The kubelet did not start a container that has both `runAsNonRoot` and user 0. Either setting can come from the pod.',
  },
  'mismatched-reference': {
    ...staticWarning,
    field: 'pod',
    text: 'An object refers to one that is not in the input. The input has a similar object that nothing uses, which may be the intended one. The runs assume that the cluster has the missing object.',
  },
  'assumed-object': {
    ...staticWarning,
    text: 'An object refers to others that are not in the input, and nothing suggests a mistake. The runs assume that the cluster has them.',
  },
  'deleted-job': {
    ...staticError,
    field: 'container',
    details: ['container'],
    text: 'An init container waits for a Job that is deleted after it has finished, so later pods cannot start. It is a warning if Flux or Argo CD may create the Job again.',
  },
  'service-link': {
    ...staticWarning,
    field: 'pod.enableServiceLinks',
    details: ['container', 'service'],
    text: "A container's variables start with the name of its Service, for which Kubernetes sets `NAME_PORT` to a URL. A program that reads its port from that variable fails.",
  },
  quota: {
    ...simulatedError,
    field: 'spec.hard',
    patch: 'replica',
    details: ['workload'],
    text: 'A ResourceQuota rejected new pods. A rolling update needs room for its additional pods.',
  },
  webhook: {
    ...simulatedError,
    field: 'webhooks',
    patch: 'route',
    details: ['workload', 'webhook'],
    traits: ['decisive'],
    text: 'Pods could not be created, because an admission webhook was down. A webhook that intercepts its own pods cannot recover.',
  },
  'creation-rejected': {
    ...simulatedError,
    traits: ['decisive'],
    text: 'The API server rejected the pods of a workload, for example because of Pod Security admission or a LimitRange.',
  },
} as const satisfies CauseEntries;
