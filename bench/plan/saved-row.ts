/** Writes a row as a dump, for another plan and for `drydock sim test`. */

import { dumpedKinds } from '../../sim/manifests/dumps/cluster-dump.ts';
import { isNodePod } from '../../sim/manifests/dumps/node-pods.ts';
import { planOnlyAnnotation } from '../../sim/manifests/cluster-export.ts';
import { isMap } from '../../src/api/formats/json.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { findApplication } from '../../sim/manifests/dumps/applications.ts';
import { withHealth } from './health.ts';
import { protections } from './interruptions.ts';
import type { Plan } from './plan.ts';

type Row = Plan['sources'][number];

/** Other annotations may hold a copy of the object, with its environment. */
const keptAnnotation =
  /^((storageclass(\.beta)?|pv)\.kubernetes\.io|([\w-]+\.)?drydock\.dev)\/|^kubernetes\.io\/config\.mirror$|\/gpu-(count|milli|card-model)$/;
/** Free-form fields in which credentials are common. The reader of dumps has already removed environments. */
const privateFields = new Set([
  'command',
  'args',
  'httpHeaders',
  'parameters',
  'volumeAttributes',
  'options',
  'mountOptions',
  'containerStatuses',
  'initContainerStatuses',
  'ephemeralContainerStatuses',
]);
/** Maps whose keys are the user's own. */
const labelFields = new Set(['labels', 'matchLabels', 'selector', 'nodeSelector']);

/** Returns a List in JSON with the nodes and pods of a row, and the dump's other objects. */
export function renderSavedRow(row: Row, warn: (line: string) => void): string {
  const { dump } = row.inventory;
  const isRecreated = (pod: Pod): boolean =>
    isNodePod(pod) ||
    pod.metadata.annotations?.[planOnlyAnnotation] !== undefined ||
    findApplication(pod, dump).spec !== undefined;
  const others = Object.keys(dumpedKinds)
    .filter((kind) => !['Node', 'Pod'].includes(kind))
    .flatMap((kind) => dump.list(kind));
  const placed = placePods(row);
  const loose = placed.filter((pod) => !isRecreated(pod));
  const inferred = Array.from(
    Map.groupBy(loose, (pod) => findApplication(pod, dump).name),
    ([name, pods]) => {
      const owner = pods[0]!.metadata.ownerReferences?.find(({ controller }) => controller);
      if (owner === undefined || dump.find(owner.kind, owner.name, pods[0]!.metadata.namespace)) return pods;
      const isStateless = owner.kind.startsWith('Replica');
      const savedAs = isStateless ? 'a Deployment with the default strategy' : 'pods that nothing replaces';
      const reason = owner.kind in dumpedKinds ? 'the dump lacks' : 'the simulator has no controller for';
      warn(`${reason} ${name}, so it is saved as ${savedAs}`);
      return isStateless ? [inferDeployment(name.split('/')[1]!, pods), ...pods.map(markPlanOnly)] : pods;
    },
  );
  const recreated = placed.filter(isRecreated).map(markPlanOnly);
  const items = [...row.nodes, ...others, ...inferred.flat(), ...recreated].map(markExported);
  return `${JSON.stringify({ apiVersion: 'v1', kind: 'List', items: redact(items, '') }, null, 2)}\n`;
}

/** Returns each pod on the node that it has after the row's steps. */
function placePods({ inventory, nodes, nodeOf }: Row): readonly Pod[] {
  return [...inventory.pods, ...nodes.flatMap((node) => inventory.podsOfNode(node))].map((pod) => {
    const { name, namespace } = pod.object.metadata;
    // The inventory's copy may lack volumes.
    const object = inventory.dump.find<Pod>('Pod', name, namespace) ?? pod.object;
    const { nodeName: before, ...spec } = object.spec;
    const nodeName = nodeOf(pod);
    if (nodeName === before) return object;
    if (nodeName === undefined) return { ...object, spec, status: { phase: 'Pending' } };
    return { ...withHealth(pod, !pod.isFailing), spec: { ...spec, nodeName } };
  });
}

function markPlanOnly(pod: Pod): Pod {
  const annotations = { ...pod.metadata.annotations, [planOnlyAnnotation]: 'true' };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

function inferDeployment(name: string, pods: readonly Pod[]): ApiObject {
  const { metadata } = pods[0]!;
  const { nodeName: _node, ...spec } = pods[0]!.spec;
  const { 'pod-template-hash': _hash, ...labels } = metadata.labels ?? {};
  const template = { metadata: { labels, annotations: metadata.annotations }, spec };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...metadata, name, labels, ownerReferences: [] },
    spec: { replicas: pods.length, selector: { matchLabels: labels }, template },
  } as ApiObject;
}

/** `sim test` removes what a cluster has assigned only from objects that have a resourceVersion or a UID. */
function markExported(object: ApiObject): ApiObject {
  return { ...object, metadata: { ...object.metadata, resourceVersion: '1' } };
}

/** Support bundles mask addresses, which makes them invalid. The simulated cluster assigns its own. */
function isAssignedAddress(field: string, value: unknown): boolean {
  return /^(clusterIP|podCIDR)s?$/.test(field) && value !== 'None';
}

function redact(value: unknown, field: string): unknown {
  if (Array.isArray(value)) return value.map((item) => redact(item, field));
  if (!isMap(value) || labelFields.has(field)) return value;
  if (field === 'exec') {
    // A simulation needs only the time for which a hook or a probe sleeps.
    const [sleep = 'true'] = /\bsleep \d+/.exec([value['command']].flat().join(' ')) ?? [];
    return { command: sleep.split(' ') };
  }
  const kept = Object.entries(value).filter(([key, item]) =>
    field === 'annotations'
      ? keptAnnotation.test(key) || protections.some(([name]) => name === key)
      : !privateFields.has(key) && !isAssignedAddress(key, item),
  );
  return Object.fromEntries(kept.map(([key, item]) => [key, redact(item, key)]));
}
