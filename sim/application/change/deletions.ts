/** Finds the Services and the data that a change takes away. */

import { textOf } from '../../../src/api/formats/json.ts';
import { backendsOf } from '../../checks/availability/ingress-backends.ts';
import { subjectOf } from '../../checks/operations/damage.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import { mayRunPods } from '../../manifests/add-ons.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { workloadsOf } from '../../manifests/workloads.ts';
import { containerFactsOf, servicesIn } from '../container-facts.ts';
import { culpritLabel } from '../findings/finding.ts';
import { isLongRunning } from '../exposure.ts';
import { workloadLabel } from '../findings/workload-coverage.ts';
import type { Version } from '../groups/parts.ts';
import type { StaticEntry } from '../input-checks/reader-findings.ts';
import { selectsWorkload } from '../input-checks/selectors.ts';
import { releaseOf, type Comparison, type Item } from './inventory.ts';

/** A Service whose workload is only scaled to zero counts if a route still uses it. */
export function* unservedServices(
  { now, before, deleted }: Comparison,
  current: Version,
  old: Version,
): Iterable<StaticEntry> {
  const [workloads, oldWorkloads] = [workloadsOf(current.manifests), workloadsOf(old.manifests)];
  const known = new Set([...now.keys(), ...deleted.map(culpritLabel)]);
  const routed = new Set(
    current.manifests
      .flatMap(({ object }) => backendsOf(object))
      .map((one) => culpritLabel({ ...one, kind: 'Service' })),
  );
  const scaled = new Set(
    [...now.values()].map(({ object }) => fieldAt(object, 'spec', 'scaleTargetRef', 'name')),
  );
  for (const { metadata, spec } of servicesIn(current.manifests)) {
    const label = `Service ${metadata.namespace}/${metadata.name}`;
    const [item, previous] = [now.get(label), before.get(label)?.manifest];
    if (item === undefined || previous === undefined || spec.selector === undefined) continue;
    const server = oldWorkloads.find((one) => isLongRunning(one) && selectsWorkload(previous, one));
    const isServed = workloads
      .filter((one) => selectsWorkload(item.manifest!, one))
      .some((one) => one.replicas > 0 || !routed.has(label) || scaled.has(one.manifest.object.metadata.name));
    if (isServed || server === undefined || !known.has(workloadLabel(server))) continue;
    if (!current.unapplied.some((one) => mayRunPods(one, spec.selector!)))
      yield {
        ...item,
        cause: 'no-pods',
        message: `${label} has no pods after the change; ${workloadLabel(server)} served it`,
        remedy: 'keep pods that match its selector, or delete the Service and its routes too',
      };
  }
}

export function* callsOfDeletedServices(
  { deleted }: Comparison,
  { manifests }: Version,
  behaviours: readonly Behaviour[],
): Iterable<StaticEntry> {
  const services = deleted.filter(({ kind }) => kind === 'Service');
  if (services.length === 0) return;
  const all = [...manifests, ...services.flatMap(({ manifest }) => manifest ?? [])];
  const callers = workloadsOf(manifests).filter(({ replicas }) => replicas > 0);
  for (const { workload, container, calls } of containerFactsOf(all, callers, behaviours))
    for (const { service, namespace = workload.namespace } of calls)
      if (services.some((one) => one.name === service && one.namespace === namespace))
        yield {
          ...subjectOf(workload.manifest).culprit!,
          location: workload.manifest.location,
          cause: 'missing-reference',
          message: `container ${container.name} of ${workloadLabel(workload)} has the address of Service ${namespace}/${service}, which the change deletes`,
          remedy: 'change the address, or keep the Service',
        };
}

const keepsObject =
  /^(?:helm\.sh\/resource-policy,keep|kustomize\.toolkit\.fluxcd\.io\/prune,disabled|argocd\.argoproj\.io\/sync-options,.*(?:Prune|Delete)=false)/;

export function* deletedData({ now, before, deleted }: Comparison): Iterable<StaticEntry> {
  const isPruned = (item: Item): boolean => {
    const { labels, annotations } = item.object.metadata;
    const release = now.get(releaseOf(item)) ?? before.get(releaseOf(item));
    const isKept = Object.entries({ ...labels, ...annotations }).some((entry) =>
      keepsObject.test(entry.join()),
    );
    return !isKept && fieldAt(release?.object, 'spec', 'prune') !== false;
  };
  const pruned = new Set(deleted.filter(isPruned).map(culpritLabel));
  for (const [label, item] of before) {
    const field = (...path: readonly string[]) => fieldAt(item.object, 'spec', ...path);
    const isClaim = item.kind === 'PersistentVolumeClaim';
    if (!isClaim && field('volumeClaimTemplates') === undefined) continue;
    const ownsData = isClaim || field('persistentVolumeClaimRetentionPolicy', 'whenDeleted') === 'Delete';
    const cause = [...(ownsData ? [label] : []), `Namespace ${item.namespace}`].find((one) =>
      pruned.has(one),
    );
    const volume = now.get(`PersistentVolume ${textOf(field('volumeName'))}`);
    const isRetained =
      volume !== undefined && fieldAt(volume.object, 'spec', 'persistentVolumeReclaimPolicy') !== 'Delete';
    if (cause !== undefined && !isRetained)
      yield {
        ...item,
        cause: 'deleted-data',
        message: `the change deletes ${cause}, so the data of ${item.name} is lost unless the cluster retains its volume`,
        remedy:
          'keep it, or back up the data and accept this finding for this change with --write-baseline and --baseline',
      };
  }
}
