/** Reduces the objects at the end of a run to what two correct implementations must agree on. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { isPodActive, isPodReady } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { StoredRun } from './stored-runs.ts';

/** The sorted values of each field, by group of objects and then by path. Generated siblings form one group. */
type FinalState = ReadonlyMap<string, ReadonlyMap<string, string>>;

type Run = Pick<StoredRun, 'objects' | 'changes'>;

interface Comparison {
  /** The numbers of applications with the same inputs, and with different ones. */
  readonly compared: number;
  readonly skipped: number;
  readonly differences: readonly Difference[];
}

interface Difference {
  /** Such as `Pod default/web-*`. */
  readonly group: string;
  readonly path: string;
  readonly ours: string;
  readonly upstream: string;
}

/** The kinds that the replaced components write. */
const kinds = new Set(
  `ControllerRevision CronJob DaemonSet Deployment Endpoints EndpointSlice Job Namespace PersistentVolumeClaim Pod
  PodDisruptionBudget ReplicaSet ReplicationController Service StatefulSet`.split(/\s+/),
);

/** Counters of writes, a rival's annotation, what the API server allocates, and what a kubelet reports. */
const ignoredPath =
  /\.(resourceVersion|managedFields|generation|observedGeneration|com\/raced|nodePort|healthCheckNodePort)$|^Pod\.status\.(?!phase|conditions($|\[PodScheduled))/;

/** Text that differs between any two runs. Generated names and hashes use an alphabet without vowels. */
const arbitraryText: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME'],
  [/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UID'],
  [/\d+(\.\d+){3}/g, 'IP'],
  [/agent-\d+/g, 'NODE'],
  [/\b([bcdfghjklmnpqrstvwxz24-9]{5,10}|\d{8})\b/g, '*'],
];

const outsideUser = /(kubernetes-admin|kube-scheduler|node-controller|pod-garbage-collector)$/;
const absent = 'absent';

function finalStateOf(objects: readonly ApiObject[]): FinalState {
  const groups = new Map<string, Map<string, string[]>>();
  for (const object of objects) {
    const { kind = '', metadata } = object;
    const group = `${kind} ${metadata.namespace ?? ''}/${normalize(metadata.name)}`;
    const fields = groups.getOrInsertComputed(group, () => new Map<string, string[]>());
    for (const [path, value] of fieldsOf(object, kind)) fields.getOrInsert(path, []).push(value);
    fields.set(kind, [String(Number(fields.get(kind) ?? 0) + 1)]);
  }
  const textsOf = (fields: Map<string, string[]>) =>
    new Map([...fields].map(([path, values]) => [path, [...new Set(values)].toSorted().join(' | ')]));
  return new Map([...groups].map(([group, fields]) => [group, textsOf(fields)]));
}

function* fieldsOf(value: unknown, path: string): Iterable<readonly [path: string, value: string]> {
  if (value === null || ignoredPath.test(path)) return;
  if (Array.isArray(value))
    for (const item of listOf(value)) yield* fieldsOf(item, `${path}[${textOf(mapOf(item)['type'])}]`);
  else if (typeof value !== 'object')
    yield [path, /[./](zone|forZones\[\]\.name)$/.test(path) ? 'ZONE' : normalize(JSON.stringify(value))];
  else for (const [key, item] of Object.entries(value)) yield* fieldsOf(item, `${path}.${normalize(key)}`);
}

function normalize(text: string): string {
  return arbitraryText.reduce((result, [pattern, word]) => result.replace(pattern, word), text);
}

/** The swarm names an application's objects after it, such as `db1` and `data-db1-0`. */
function applicationOf({ metadata }: ApiObject): string {
  return /[a-z]+\d*/.exec(metadata.name.replace(/^data-/, ''))?.[0] ?? '';
}

/**
 * Describes what has happened to an application from outside: the writes of users and rivals, the pods that other
 * components deleted or that failed, and where its pods have got to. A fault hits different requests in each run.
 */
function inputsOf({ changes, objects }: Run, application: string): string {
  const inputs = changes.flatMap(({ object, request }) => {
    if (applicationOf(object) !== application) return [];
    const { kind, metadata } = object;
    if (request?.deletion !== undefined && outsideUser.test(request.user))
      return [[`deleted ${kind}`, metadata.uid]];
    if (request?.user === 'kubernetes-admin')
      return [[`wrote ${kind} ${normalize(JSON.stringify(mapOf(object)['spec'] ?? ''))}`, '']].filter(
        () => kind !== 'Pod',
      );
    return (object as Pod).status?.phase === 'Failed' && metadata.deletionTimestamp === undefined
      ? [['failed', metadata.uid]]
      : [];
  });
  const distinct = [...new Map(inputs.map((input) => [input.join(), input[0]])).values()];
  const stuck = objects.filter(
    (one) =>
      one.kind === 'Pod' &&
      applicationOf(one) === application &&
      isPodActive(one as Pod) &&
      !isPodReady(one as Pod),
  );
  return [...distinct.toSorted(), ...stuck.map((pod) => (pod as Pod).status?.phase).toSorted()].join();
}

/** Compares the applications that had the same inputs in both runs. The path of a group's size is its kind. */
export function compareFinalStates(ours: Run, upstream: Run): Comparison {
  const all = new Set([...ours.objects, ...upstream.objects].filter(isCompared).map(applicationOf));
  const compared = [...all].filter((one) => inputsOf(ours, one) === inputsOf(upstream, one));
  const stateOf = ({ objects }: Run) =>
    finalStateOf(objects.filter((one) => isCompared(one) && compared.includes(applicationOf(one))));
  const [a, b] = [stateOf(ours), stateOf(upstream)];
  const differences = [...new Set([...a.keys(), ...b.keys()])].flatMap((group) => {
    const [x, y] = [a.get(group), b.get(group)];
    const paths = x && y ? [...new Set([...x.keys(), ...y.keys()])] : [group.split(' ')[0]!];
    return paths
      .filter((path) => x?.get(path) !== y?.get(path))
      .map((path) => ({ group, path, ours: x?.get(path) ?? absent, upstream: y?.get(path) ?? absent }));
  });
  return { compared: compared.length, skipped: all.size - compared.length, differences };
}

function isCompared({ kind = '', metadata }: ApiObject): boolean {
  return kinds.has(kind) && !/^(default|kubernetes|kube-.*)$/.test(metadata.name);
}
