/** Stands in for the kubelets, the controllers of jobs and volumes, and other clients. */

import { isPodActive } from '../../../../src/api/pods/state.ts';
import { bindCompletedAnnotation, selectedNodeAnnotation } from '../../../../src/api/storage/binding.ts';
import { bindPod } from '../../../../src/apiserver/subresources/binding.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import {
  jobs,
  nodes,
  persistentVolumeClaims as claims,
  persistentVolumes as volumes,
  pods,
} from '../../../../src/client/resources.ts';
import { gangLabels } from '../../../../src/scheduler/cycle/gang.ts';
import { elasticAnnotations, jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import { withDevice } from '../../../checks/checkers/cluster/placement.ts';
import { choose } from '../actions.ts';
import type { ApiModel } from '../api/api-model.ts';
import type { Actions } from '../component.ts';
import type { Choice } from '../plan.ts';
import type { Run } from '../run.ts';
import { PodRunner, podRunnerActions } from '../stand-ins/pod-runner.ts';
import { choiceSchema, keysSchema, textSchema } from '../value-schemas.ts';

export const hostLabel = 'kubernetes.io/hostname';
/** The name of the only CSI driver, and of its storage class. */
export const driver = 'disks';

export const surroundingActions = {
  ...podRunnerActions,
  bind: keysSchema({ pod: choiceSchema, node: textSchema }),
  relabel: keysSchema({ pod: choiceSchema, app: textSchema }),
  'take-volume': choiceSchema,
};

export function volumeOn(node: string, name: string, claimRef?: object) {
  const nodeSelectorTerms = [{ matchExpressions: [{ key: hostLabel, operator: 'In', values: [node] }] }];
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '1Gi' },
    storageClassName: driver,
    csi: { driver, volumeHandle: name },
    nodeAffinity: { required: { nodeSelectorTerms } },
    volumeMode: 'Filesystem',
    ...(claimRef && { claimRef }),
  };
  return { metadata: { name }, spec, status: { phase: 'Available' } };
}

export function startSurroundings(run: Run): { runner: PodRunner; actions: Actions } {
  const { api } = run;
  const random = run.world.random.stream('surroundings');
  // Only the scheduler binds pods, also those that are pinned to a node.
  const runner = new PodRunner(run, { fits: () => false });
  const soon = (act: () => void): void => run.after(random.between(0, random.pick([10, 2000])), act);
  run.onChange(claims, () => soon(() => bindClaims(api)));
  run.onChange(volumes, () => soon(() => bindClaims(api)));
  run.onChange(jobs, ({ key }) => soon(() => syncJob(api, key)));
  run.onChange(pods, ({ after, object: { metadata } }) => {
    const owner = metadata.ownerReferences?.find(({ apiVersion }) => apiVersion === 'batch/v1');
    if (after !== undefined || owner === undefined) return;
    const key = `default/${owner.name}`;
    const size = owner.kind === 'Job' ? undefined : metadata.annotations?.[jobAnnotations.nextPods];
    if (size !== undefined) run.after(0, () => api.patch(jobs, key, { spec: { parallelism: Number(size) } }));
    soon(() => syncJob(api, key));
  });
  const actions: Actions = {
    ...runner.actions,
    bind: ({ pod, node }: { pod: Choice; node: string }) =>
      api.put(pods, bindPod(withDevice(choose(api, pods, pod), '0'), node, {}, api.wallMillis())),
    relabel: ({ pod, app }: { pod: Choice; app: string }) =>
      api.patch(pods, keyOf(choose(api, pods, pod)), { metadata: { labels: { app } } }),
    'take-volume'(volume: Choice) {
      const { metadata, spec } = choose(api, volumes, volume);
      const { claimRef = { namespace: 'other', name: 'other', uid: 'other' } } = spec;
      api.patch(volumes, metadata.name, { spec: { claimRef } });
    },
  };
  return { runner, actions };
}

/** Keeps a Job at its size until a pod succeeds. A replacement has the name of its predecessor. */
function syncJob(api: ApiModel, key: string): void {
  const job = api.find(jobs, key);
  if (job === undefined) return;
  const { name, uid } = job.metadata;
  const { parallelism = 1, template } = job.spec;
  const own = api
    .list(pods)
    .filter(({ metadata }) => metadata.ownerReferences?.some((one) => one.uid === uid));
  if (own.some(({ status }) => status?.phase === 'Succeeded')) return;
  // Such a Job stands for a custom resource whose controller follows the annotation `nextPods`.
  const isCustom = template.metadata?.annotations?.[elasticAnnotations.requested] !== undefined;
  const metadata = {
    ...template.metadata,
    labels: { ...template.metadata?.labels, ...(isCustom && gangLabels(name, parallelism)) },
    ownerReferences: [
      { apiVersion: 'batch/v1', kind: isCustom ? 'Training' : 'Job', name, uid, controller: true },
    ],
  };
  const missing = new Set(Array.from({ length: parallelism }, (_, i) => `${name}-${i}`));
  for (const pod of own)
    if (!missing.delete(pod.metadata.name) && isPodActive(pod)) api.delete(pods, keyOf(pod));
  for (const each of missing)
    if (!api.find(pods, `default/${each}`))
      api.create(pods, { metadata: { ...metadata, name: each }, spec: template.spec });
}

function bindClaims(api: ApiModel): void {
  for (const claim of api.list(claims).filter(({ spec }) => spec.volumeName === undefined)) {
    const { name, namespace, uid, annotations } = claim.metadata;
    const node = annotations?.[selectedNodeAnnotation];
    const volume = api.list(volumes).find(({ spec }) => spec.claimRef?.uid === uid);
    if (volume !== undefined)
      api.patch(claims, keyOf(claim), {
        metadata: { annotations: { [bindCompletedAnnotation]: 'yes' } },
        spec: { volumeName: volume.metadata.name },
      });
    else if (node !== undefined && !api.find(nodes, node))
      api.patch(claims, keyOf(claim), { metadata: { annotations: { [selectedNodeAnnotation]: null } } });
    else if (node !== undefined) api.put(volumes, volumeOn(node, `for-${uid}`, { name, namespace, uid }));
  }
}
