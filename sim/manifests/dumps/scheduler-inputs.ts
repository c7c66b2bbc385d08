import { bindCompletedAnnotation } from '../../../src/api/storage/binding.ts';
import type { Deployment } from '../../../src/api/types/apps.ts';
import type { ApiObject, LabelSelector } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import { objectSources } from '../../../src/scheduler/driver/object-informers.ts';
import type { ClusterDump } from './cluster-dump.ts';

type Notice = (line: string) => void;

export const ownerKinds = new Set(['ReplicaSet', 'ReplicationController', 'StatefulSet']);
const namespaceNameLabel = 'kubernetes.io/metadata.name';

/**
 * Returns what a scheduler's informers would report of the dump, other than nodes and pods. The namespaces and
 * owners of `pods` that the dump lacks are inferred.
 */
export function schedulerInputsOf(
  dump: ClusterDump,
  pods: readonly Pod[],
  notice: Notice,
): readonly ObjectInput[] {
  return [
    ...objectSources.flatMap(({ resource, inputOf }) =>
      dump.list(resource.kind).map((object) => inputOf(withBindingCompleted(object))),
    ),
    ...inferNamespaces(dump, pods, notice),
    ...inferOwners(dump, pods, notice),
  ];
}

/** Makes a claim that names its volume count as bound, because no volume controller runs. */
function withBindingCompleted(object: ApiObject): ApiObject {
  if (object.kind !== 'PersistentVolumeClaim') return object;
  const annotations = { ...object.metadata.annotations, [bindCompletedAnnotation]: 'yes' };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

function inferNamespaces(dump: ClusterDump, pods: readonly Pod[], notice: Notice): readonly ObjectInput[] {
  const names = new Set(pods.map(({ metadata }) => metadata.namespace!));
  const missing = [...names].filter((name) => dump.find('Namespace', name) === undefined);
  const selectsNamespaces = ({ spec }: Pod): boolean =>
    [spec.affinity?.podAffinity, spec.affinity?.podAntiAffinity]
      .flatMap((rules) => [
        ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
        ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map((one) => one.podAffinityTerm),
      ])
      .some(({ namespaceSelector }) => Object.keys(namespaceSelector ?? {}).length > 0);
  if (missing.length > 0 && pods.some(selectsNamespaces))
    notice(
      `a namespaceSelector sees only the label ${namespaceNameLabel} of the namespaces that the dump lacks, such as ${missing[0]}: add the output of kubectl get namespaces`,
    );
  return missing.map((name) => ({
    type: 'object',
    kind: 'namespaces',
    name,
    value: { [namespaceNameLabel]: name },
  }));
}

/** The default topology spread needs the selector of a pod's owner. */
function inferOwners(dump: ClusterDump, pods: readonly Pod[], notice: Notice): readonly ObjectInput[] {
  const selectors = new Map<string, LabelSelector>();
  let guessed: string | undefined;
  for (const { namespace, labels = {}, ownerReferences } of pods.map(({ metadata }) => metadata)) {
    const { kind = '', name = '' } = ownerReferences?.find(({ controller }) => controller === true) ?? {};
    if (!ownerKinds.has(kind) || dump.find(kind, name, namespace) !== undefined) continue;
    const key = `${kind}/${namespace}/${name}`;
    const hash = labels['pod-template-hash'];
    const parent = hash && dump.find<Deployment>('Deployment', name.slice(0, -hash.length - 1), namespace);
    if (parent && parent.spec.selector) {
      const { selector } = parent.spec;
      selectors.set(key, {
        ...selector,
        matchLabels: { ...selector.matchLabels, 'pod-template-hash': hash },
      });
      continue;
    }
    guessed ??= key;
    const shared = Object.entries(selectors.get(key)?.matchLabels ?? labels).filter(
      ([label, value]) => labels[label] === value,
    );
    selectors.set(key, { matchLabels: Object.fromEntries(shared) });
  }
  if (guessed !== undefined)
    notice(
      `owners that the dump lacks, such as ${guessed}, are assumed to select the labels that their pods share: add the output of kubectl get replicasets,statefulsets,services -A`,
    );
  return [...selectors].map(([name, value]) => ({ type: 'object', kind: 'owners', name, value }));
}
