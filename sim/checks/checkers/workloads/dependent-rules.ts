/** Rules on the writes that all workload controllers have in common. */

import { equalJson, isMap, listOf, mapOf } from '../../../../src/api/formats/json.ts';
import type { Job } from '../../../../src/api/types/batch.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod, PodTemplateSpec } from '../../../../src/api/types/pod.ts';
import {
  controllerRevisions,
  cronJobs,
  daemonSets,
  deployments,
  jobs,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { defineWriteRule } from '../../rules/write-rule.ts';
import { mayBeMutated } from '../api/mutating-admission.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import { daemonTolerations } from './daemonset-rules.ts';
import { conditionOf, indexOf, trackingFinalizer } from './job-pods.ts';
import { controllerUidOf, hasRevision, isTerminating, selectorOf, templateOfRevision } from './objects.ts';
import { ordinalOf } from './statefulset-rules.ts';
import { unlessAny, type Write } from './workload-checker.ts';

const owners = [replicaSets, replicationControllers, deployments, statefulSets, daemonSets, jobs, cronJobs];
const of = owners.map(({ kind }) => `${kind.toLowerCase()}-controller`);

export const dependentRules = [
  defineWriteRule({
    name: 'claims-by-selector',
    requires:
      'A workload adopts only live orphans that it selects, and releases only what it does not select.',
    of,
    verbs: ['patch'],
    check({ object, previous, view }) {
      const [before, after] = [previous!, object].map(controllerUidOf);
      if (before === after) return undefined;
      const uid = after ?? before;
      const othersOf = ({ metadata }: ApiObject) =>
        metadata.ownerReferences?.filter((one) => one.uid !== uid) ?? [];
      const isJustified = (owner: ApiObject): boolean =>
        !isTerminating(owner) &&
        !conditionOf(owner as Job, 'Complete', 'Failed') &&
        owner.metadata.namespace === object.metadata.namespace &&
        selects(selectorOf(owner), object.metadata.labels) === (after !== undefined);
      const action = `${after === undefined ? 'released' : 'adopted'} ${objectLabel(object)}`;
      if (!equalJson(othersOf(previous!), othersOf(object))) return `${action}, and changed its other owners`;
      if (after !== undefined && isTerminating(object)) return `${action}, which is being deleted`;
      return ownerVersions(view, uid).some(isJustified) ? undefined : action;
    },
  }),
  defineWriteRule({
    name: 'copies-template',
    requires:
      "A new pod or Job has everything in its owner's template, and the identity that its owner adds.",
    of,
    verbs: ['create'],
    check({ object, view, state }) {
      if (object.kind !== 'Pod' && object.kind !== 'Job') return undefined;
      const path = unlessAny(ownerVersions(view, controllerUidOf(object)), (owner) =>
        missingPath(object, expectedDependent(owner, object as Pod, view)),
      );
      return path === undefined || mayBeMutated(object, state)
        ? undefined
        : `created ${objectLabel(object)} with a wrong ${path}`;
    },
  }),
  defineWriteRule({
    name: 'keeps-foreign-state',
    requires: 'A workload controller keeps the finalizers, owners and conditions of other controllers.',
    of,
    verbs: ['update', 'patch'],
    check({ object, previous }) {
      const namesOf = ({ metadata, status }: Job): string[] => [
        ...(metadata.finalizers ?? []),
        ...(metadata.ownerReferences ?? []).map(({ apiVersion }) => apiVersion),
        ...(status?.conditions ?? []).map(({ type }) => type),
      ];
      const lost = namesOf(previous as Job).find(
        (name) => name.includes('.') && name !== trackingFinalizer && !namesOf(object as Job).includes(name),
      );
      return lost && `removed ${lost} from ${objectLabel(object)}`;
    },
  }),
];

function ownerVersions(view: Write['view'], uid: string | undefined): readonly ApiObject[] {
  return owners.flatMap((ref) => view.versions<ApiObject>(ref, uid));
}

function expectedDependent(owner: ApiObject, pod: Pod, view: Write['view']): unknown {
  const revision = view
    .tracks(controllerRevisions)
    .find(([first]) => hasRevision(pod, first!.object.metadata.name));
  const { template, jobTemplate = template } = mapOf(mapOf(owner)['spec']);
  const { metadata = {}, spec } = revision
    ? templateOfRevision(revision[0]!.object)
    : (jobTemplate as PodTemplateSpec);
  const expected = (labels?: object, fields?: object) => ({
    metadata: {
      labels: { ...metadata.labels, ...labels },
      annotations: metadata.annotations,
      finalizers: template && metadata.finalizers,
      ownerReferences: [{ blockOwnerDeletion: true }],
    },
    spec: { ...spec, ...fields },
  });
  if (isKind(owner, statefulSets)) {
    const isClaimed = (name: string) =>
      owner.spec.volumeClaimTemplates?.some((one) => one.metadata.name === name);
    const volumes = spec.volumes?.filter(({ name }) => !isClaimed(name));
    const { name } = pod.metadata;
    const labels = {
      'statefulset.kubernetes.io/pod-name': name,
      'apps.kubernetes.io/pod-index': `${ordinalOf(owner, name)}`,
    };
    return expected(labels, { hostname: name, subdomain: undefined, volumes });
  }
  if (isKind(owner, daemonSets)) {
    const affinity = { ...spec.affinity, nodeAffinity: undefined };
    return expected({}, { affinity, tolerations: daemonTolerations(spec) });
  }
  if (!isKind(owner, jobs) || owner.spec.completionMode !== 'Indexed') return expected();
  const [containers, initContainers] = [spec.containers, spec.initContainers].map((some) =>
    some?.map((one) => ({ ...one, env: [...(one.env ?? []), { name: 'JOB_COMPLETION_INDEX' }] })),
  );
  const labels = { 'batch.kubernetes.io/job-completion-index': `${indexOf(pod)}` };
  return expected(labels, { hostname: `${owner.metadata.name}-${indexOf(pod)}`, containers, initContainers });
}

/** Returns the path of the first part of `expected` that `actual` lacks. Defaults and admission may add more. */
function missingPath(actual: unknown, expected: unknown, path = ''): string | undefined {
  if (expected === undefined || expected === '' || expected === (actual ?? null)) return undefined;
  if (Array.isArray(expected))
    return expected.every((item) => listOf(actual).some((one) => !missingPath(one, item, path)))
      ? undefined
      : path;
  if (!isMap(expected)) return path;
  return Object.keys(expected)
    .map((key) => missingPath(mapOf(actual)[key], expected[key], `${path}.${key}`))
    .find(Boolean);
}
