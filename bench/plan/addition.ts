/** Adds the applications of manifests to a cluster, and finds how many of their replicas fit. */

import { ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import { isWorkload, podsOfWorkload, type Workload } from '../../sim/manifests/dumps/pods.ts';
import { defaultClassOf } from '../../src/api/meta/default-class.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { PersistentVolumeClaim } from '../../src/api/types/storage.ts';
import { usageError } from '../../src/host/options.ts';
import { readClusterDump } from '../scheduling/traces/dump.ts';
import { applicationName, findApplication } from '../../sim/manifests/dumps/applications.ts';
import type { Arrangement } from './arrange.ts';
import { groupByApplication, nextViewOf, type Inventory, type PlanPod } from './inventory.ts';
import type { Placement } from './placement.ts';
import type { AddedApplication } from './plan-types.ts';

const moreReplicasMax = 10_000;
const replicasPerStep = 20;

interface Addition {
  /** The cluster after the manifests are applied, with their pods pending. */
  readonly dump: ClusterDump;
  readonly applications: ReadonlySet<string>;
}

/** An object of the manifests replaces the cluster's object of the same name, and its pods. @throws UserError */
export function readAddition(path: string, cluster: ClusterDump, warn: (line: string) => void): Addition {
  const manifests = readClusterDump(path);
  for (const notice of manifests.notices) warn(`${path}: ${notice}`);
  const objects = manifests.entries
    .filter(({ isDecoded, object }) => isDecoded && !['Node', 'CronJob'].includes(object.kind))
    .map(({ object }) => object);
  const unused = [...manifests.kinds].filter(
    (kind) => kind && !objects.some((object) => object.kind === kind),
  );
  if (unused.length > 0) warn(`${path}: objects of these kinds are not used: ${unused.join(', ')}`);
  const owners = objects.filter((object) => isWorkload(object) || ['DaemonSet', 'Pod'].includes(object.kind));
  if (owners.length === 0)
    throw usageError(
      `--add ${path} creates no pods: expected a Deployment, StatefulSet, DaemonSet, Job or Pod`,
    );
  for (const owner of owners)
    if (exists(owner, cluster)) warn(`${path}: ${applicationName(owner)} replaces the one in the cluster`);

  const applications = new Set(owners.map(applicationName));
  // The newest default wins, and one that the manifests create is newer than any in the cluster.
  const defaultClass =
    defaultClassOf(manifests.list('StorageClass')) ?? defaultClassOf(cluster.list('StorageClass'));
  const applied = [...objects, ...objects.filter(isWorkload).flatMap(createDependents)].flatMap((object) => {
    if (object.kind !== 'PersistentVolumeClaim') return object;
    // An existing claim keeps its volume.
    return exists(object, cluster) ? [] : withDefaultClass(object as PersistentVolumeClaim, defaultClass);
  });
  const appliedNames = new Set(applied.map(applicationName));
  const kept = cluster.entries
    .filter(({ isDeleted }) => !isDeleted)
    .map(({ object }) => object)
    .filter((object) => !appliedNames.has(applicationName(object)))
    .filter(
      (object) => object.kind !== 'Pod' || !applications.has(findApplication(object as Pod, cluster).name),
    );
  const dump = new ClusterDump([...kept, ...applied].map((value) => ({ value, origin: path })));
  for (const kind of cluster.kinds) dump.kinds.add(kind);
  return { dump, applications };
}

function exists({ kind, metadata }: ApiObject, cluster: ClusterDump): boolean {
  return cluster.find(kind, metadata.name, metadata.namespace) !== undefined;
}

/** Returns the pending pods of a workload, and the claims of a StatefulSet. */
function createDependents(workload: Workload): readonly ApiObject[] {
  return podsOfWorkload(workload).flatMap(({ spec: { nodeName: _fixed, ...spec }, ...pod }) => [
    { ...pod, spec },
    ...(workload.spec.volumeClaimTemplates ?? []).map((claim) => ({
      ...claim,
      kind: 'PersistentVolumeClaim',
      metadata: {
        ...claim.metadata,
        name: `${claim.metadata.name}-${pod.metadata.name}`,
        namespace: pod.metadata.namespace!,
      },
    })),
  ]);
}

function withDefaultClass(claim: PersistentVolumeClaim, found: ApiObject | undefined): PersistentVolumeClaim {
  return found === undefined
    ? claim
    : { ...claim, spec: { storageClassName: found.metadata.name, ...claim.spec } };
}

export function describeAdded(inventory: Inventory, arrangement: Arrangement): readonly AddedApplication[] {
  const nodes = [...arrangement.placement.nodes.values()];
  const isAdded = ({ application }: PlanPod): boolean => inventory.added.has(application.name);
  const pods = [...inventory.pods, ...nodes.flatMap((node) => inventory.podsOfNode(node))].filter(isAdded);
  return Array.from(groupByApplication(pods), ([{ name, kind }, replicas]) => ({
    application: name,
    replicas: replicas.length,
    fitting: replicas.filter((pod) => !arrangement.unfit.has(pod)).length,
    more:
      kind === 'DaemonSet'
        ? null
        : countMoreReplicas(arrangement.placement, nextReplica(replicas.at(-1)!, inventory.dump)),
  }));
}

/** Returns a pod like this one that does not preempt. */
export function nextReplica(pod: PlanPod, dump: ClusterDump): PlanPod {
  const view = nextViewOf(pod);
  const { name, shape } = view;
  // A replica of a StatefulSet gets claims of its own. This pod's can stand for them unless they are in use.
  const claims = view.claims.filter((claim) => {
    const { spec } = dump.find<PersistentVolumeClaim>('PersistentVolumeClaim', claim, shape.namespace)!;
    const isInUse = spec.volumeName !== undefined || spec.accessModes?.includes('ReadWriteOncePod');
    return !(claim.endsWith(`-${name}`) && isInUse);
  });
  return { ...pod, next: undefined, view: { ...view, claims, shape: { ...shape, preempts: false } } };
}

export function countMoreReplicas(
  placement: Placement,
  model: PlanPod,
  enough = Infinity,
): NonNullable<AddedApplication['more']> {
  return placement.trial(() => {
    for (let replicas = 0; replicas < Math.min(enough, moreReplicasMax); replicas += replicasPerStep) {
      const { unfit } = placement.schedule(
        Array.from({ length: replicasPerStep }, (_, i) => ({
          ...model,
          view: { ...model.view, uid: `${model.view.uid}+${replicas + i}` },
        })),
      );
      const [reason] = unfit.values();
      if (reason !== undefined) return { replicas: replicas + replicasPerStep - unfit.size, reason };
    }
    return { replicas: Math.min(enough, moreReplicasMax), reason: 'no more were tried' };
  });
}
