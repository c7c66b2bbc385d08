import { simulatedError, staticError, staticWarning, type CauseEntries } from './entry.ts';

export const operationCauses = {
  eviction: {
    ...simulatedError,
    patch: 'replica',
    details: ['replicas', 'hasSharedDisk'],
    text: 'A drain evicted all serving pods at once, because no PodDisruptionBudget prevented it.',
  },
  'blocked-drain': {
    ...simulatedError,
    field: 'spec',
    patch: 'replica',
    details: ['budgets'],
    text: 'A node could not be drained. Usually a PodDisruptionBudget allows no eviction, or several budgets cover one pod.',
  },
  'unused-budget': {
    ...staticError,
    field: 'spec.selector',
    text: 'A PodDisruptionBudget selects no pod. It is an error if its name or labels show that it is meant for a workload that has no other budget.',
  },
  'recreate-strategy': {
    ...simulatedError,
    field: 'spec.strategy',
    patch: 'replica',
    details: ['hasSharedDisk'],
    text: 'The strategy `Recreate` stopped all old pods before it started the new ones.',
  },
  rollout: {
    ...simulatedError,
    field: 'spec.strategy',
    patch: 'replica',
    details: ['hasSharedDisk'],
    text: 'A rolling update stopped the last serving pod before a new one was ready, as `maxUnavailable` allowed.',
  },
  'replica-drop': {
    ...simulatedError,
    field: 'spec.replicas',
    patch: 'replica',
    details: ['before', 'after', 'isWritten'],
    text: 'Applying the manifests scaled a workload down. Its `replicas` field overrode the autoscaler, or was removed and defaulted to 1.',
  },
  'deploy-failure': {
    ...staticError,
    text: 'Helm, kustomize, Flux or Argo CD would not deploy a release, for example because its build fails, a variable is not set or an object has no namespace.',
  },
  'invalid-object': {
    ...staticError,
    text: 'The API server would reject an object, for example because of a misspelled field or a removed API version.',
  },
  'apply-rejected': {
    ...simulatedError,
    text: 'The new version of an object could not be applied, for example because it changes an immutable field.',
  },
  'deleted-data': {
    ...staticError,
    text: 'The change of `--since` deletes a PersistentVolumeClaim, or the namespace or StatefulSet that owns one. Accept the finding in a baseline if that is intended.',
  },
  'helm-hook': {
    ...simulatedError,
    field: 'metadata.annotations',
    traits: ['symptom'],
    text: 'A hook failed or did not complete, so Helm or Argo CD would stop. Usually it needs an object that is created later or already deleted. It also covers a workload that needs an object of a later sync wave or of a dependent release.',
  },
  'hook-dependency': {
    ...staticError,
    field: 'metadata.annotations',
    details: ['container', 'service'],
    restsOn: 'depends-on',
    text: 'A hook calls a Service that is not available when the hook runs. Before an installation, no Service of the release exists. It also covers a workload that waits for the pods of a later sync wave or of a dependent release.',
  },
  'helm-conflict': {
    ...staticError,
    text: 'Helm rejects an object, because a hook has left one of that name behind, its definition is a template of the same chart, or it repeats a variable or port. A conflict that affects only Helm 3 or only server-side apply is a warning.',
  },
  'regenerated-secret': {
    ...staticError,
    field: 'data',
    text: 'A chart generates a new password or key in each upgrade. It is an error if a database has stored the first one on its disk.',
  },
  'stale-config': {
    ...staticWarning,
    field: 'container',
    details: ['container'],
    text: "The new version changes a ConfigMap in a container's environment, but not the pod's template. The change takes effect only when a pod happens to restart.",
  },
  'stale-address': {
    ...staticError,
    field: 'container',
    details: ['container', 'service'],
    restsOn: 'depends-on',
    text: 'The new version changes an address in a ConfigMap or a Secret and removes the old one, but does not restart the pods that use it. They fail until they are restarted.',
  },
  'selector-change': {
    ...simulatedError,
    field: 'spec.selector',
    text: 'The new selector of a Service dropped the running pods before a pod of the new version was ready.',
  },
  'port-change': {
    ...simulatedError,
    field: 'spec.ports',
    text: 'The new `targetPort` of a Service took effect at once, while the running pods still served the old one.',
  },
  'scaled-to-zero': {
    ...simulatedError,
    text: 'A workload was scaled to no replicas while its Service received requests.',
  },
  deletion: {
    ...simulatedError,
    text: 'The Service or its pods were deleted, other than by a rollout or an eviction.',
  },
  autoscaler: {
    ...simulatedError,
    field: 'spec',
    traits: ['incidental'],
    text: 'A HorizontalPodAutoscaler cannot scale. A wrong target or a missing resource request is an error. Missing metrics and a reached maximum are warnings.',
  },
} as const satisfies CauseEntries;
