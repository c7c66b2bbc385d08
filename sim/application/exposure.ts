/** Finds out which faults can affect an application. What they do to it is left to the simulation. */

import { mapOf } from '../../src/api/formats/json.ts';
import { matchesLabelSelector, type Labels } from '../../src/api/meta/selector.ts';
import { allContainers } from '../../src/api/pods/all-containers.ts';
import { allowsManyNodes } from '../../src/api/storage/binding.ts';
import type { OwnerReference } from '../../src/api/types/meta.ts';
import { defaultPullPolicy } from '../../src/api/pods/pull-policy.ts';
import { isService } from '../checks/availability/service-workload.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import { fieldAt } from '../manifests/fields.ts';
import { namespaceOf, type Manifest } from '../manifests/manifest.ts';
import { isTurnedOff, specOf, type Workload } from '../manifests/workloads.ts';
import { repeatsReadinessProbe } from '../cluster/containers/probe-targets.ts';
import { serviceKey } from '../cluster/traffic/endpoint-index.ts';
import { servicesIn, type ContainerFacts } from './container-facts.ts';
import { mayNeedEveryZone, staysOnLostNode } from './replacement-limits.ts';

export interface Exposure {
  readonly hasReplicas: boolean;
  /** How long a run must last for CronJobs to start three Jobs, and for heaps, behaviours and autoscalers to act. */
  readonly observationMinutes: number;
  /** Whether it has Jobs, or similar pods, that the installation does not wait for. */
  readonly hasJobs: boolean;
  /** Whether a workload other than a DaemonSet has lasting pods. Otherwise a test leaves out some faults. */
  readonly hasDrainablePods: boolean;
  readonly alwaysPulls: boolean;
  /** Whether old and new pods of a rollout use the same disk. */
  readonly sharesDisks: boolean;
  /** Whether replacing a pod can displace another one. */
  readonly hasPriorities: boolean;
  /** Whether the loss of a node, or of a zone, may leave a Deployment without some of its replicas. */
  readonly mayLoseCapacity: Readonly<Record<'node' | 'zone', boolean>>;
  /** Whether an autoscaler has a load to react to. */
  readonly scalesWithLoad: boolean;
  /** The Services that containers depend on, as `namespace/name`. */
  readonly dependencies: readonly string[];
  /** The longest time for which a liveness probe can fail before its container is restarted. */
  readonly livenessSecondsMax: number;
  /** The Services of a Deployment whose only pod must release its disk to be replaced, and its stated callers. */
  readonly singleWriterServices: readonly string[];
}

/** No run waits for a behaviour that begins later than this. */
export const onsetMinutesMax = 30;
/** The time in which probes and autoscalers react to a change. */
const reactionMinutes = 2;

export function exposureOf(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
  behaviours: readonly Behaviour[],
  facts: readonly ContainerFacts[],
): Exposure {
  const containers = workloads.flatMap(({ spec }) => allContainers(spec));
  const calls = facts.flatMap(({ workload, container, calls: own }) =>
    own
      .filter(({ isExternal, peers }) => isExternal !== true && peers === undefined)
      .map(({ service, namespace = workload.namespace, for: use, source }) => ({
        workload,
        isStated: source === undefined,
        service: `${namespace}/${service}`,
        // An outage of a dependency with `for` does lasting harm only through a liveness probe.
        isHarmful: use === undefined || (use !== 'requests' && repeatsReadinessProbe(container, 'liveness')),
      })),
  );
  const known = new Set(servicesIn(manifests).map(serviceKey));
  const withDisk = workloads.filter((one) => one.kind === 'Deployment' && hasExclusiveClaim(one, manifests));
  const singleWriterServices = new Set(
    withDisk.filter(({ replicas }) => replicas === 1).flatMap((one) => servicesOf(one, manifests)),
  );
  // The loop also visits the Services that it adds.
  for (const service of singleWriterServices) {
    const dependents = calls
      .filter((call) => call.isStated && call.service === service)
      .map(({ workload }) => workload);
    for (const added of dependents.flatMap((one) => servicesOf(one, manifests)))
      singleWriterServices.add(added);
  }
  const hasAutoscaler = manifests.some(({ object }) => object.kind === 'HorizontalPodAutoscaler');
  const replicated = workloads.filter(({ kind, replicas }) => kind === 'Deployment' && replicas > 1);
  return {
    mayLoseCapacity: { node: replicated.some(staysOnLostNode), zone: replicated.some(mayNeedEveryZone) },
    hasReplicas: workloads.some(({ replicas }) => replicas > 1),
    observationMinutes: Math.max(
      0,
      ...workloads.map(cronMinutesOf),
      hasAutoscaler ? reactionMinutes : 0,
      ...facts
        .map(({ lastChangeMillis }) => Math.ceil(lastChangeMillis / 60_000))
        .filter((minutes) => minutes > 0)
        .map((minutes) => Math.min(minutes, onsetMinutesMax) + reactionMinutes),
      behaviours.some(({ memory }) => memory === 'heap') ? reactionMinutes : 0,
    ),
    hasDrainablePods: workloads.some((one) => isLongRunning(one) && one.kind !== 'DaemonSet'),
    hasJobs: workloads.some(
      (one) =>
        one.spec.restartPolicy !== 'Always' && one.manifest.hook === undefined && cronMinutesOf(one) === 0,
    ),
    alwaysPulls: containers.some(
      ({ image = '', imagePullPolicy }) => (imagePullPolicy ?? defaultPullPolicy(image)) === 'Always',
    ),
    sharesDisks: withDisk.length > 0,
    hasPriorities: new Set(workloads.map(({ spec }) => spec.priorityClassName)).size > 1,
    scalesWithLoad:
      hasAutoscaler && behaviours.some(({ cpu, memory }) => (cpu ?? memory ?? 'heap') !== 'heap'),
    dependencies: [
      ...new Set(calls.flatMap(({ service, isHarmful }) => (isHarmful && known.has(service) ? service : []))),
    ],
    livenessSecondsMax: Math.max(
      0,
      ...containers
        .flatMap(({ livenessProbe }) => livenessProbe ?? [])
        .map(
          ({ initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 }) =>
            initialDelaySeconds + periodSeconds * failureThreshold,
        ),
    ),
    singleWriterServices: [...singleWriterServices],
  };
}

export function isLongRunning({ spec, replicas, manifest }: Workload): boolean {
  return spec.restartPolicy === 'Always' && replicas > 0 && manifest.hook === undefined;
}

/** Returns the time in which a CronJob starts three Jobs or more, or 0 if it runs less often than every 15 minutes. */
export function cronMinutesOf({ kind, manifest }: Workload): number {
  const match =
    kind === 'CronJob' ? /^(?:\*|\S+\/(\d+)) \* /.exec(String(specOf(manifest)['schedule'])) : null;
  const period = Number(match?.[1] ?? 1);
  return match === null || period > 15 ? 0 : 3 * period + 2;
}

/** Returns a Job for each CronJob that no run waits for, like `kubectl create job --from`. */
export function manualJobsOf(workloads: readonly Workload[]): readonly Manifest['object'][] {
  return workloads
    .filter((one) => one.kind === 'CronJob' && cronMinutesOf(one) === 0 && !isTurnedOff(one))
    .flatMap(({ manifest: { object }, namespace }) => {
      const {
        apiVersion,
        kind,
        metadata: { name },
      } = object;
      const { metadata, spec } = mapOf(fieldAt(object, 'spec', 'jobTemplate'));
      const ownerReferences = [{ apiVersion, kind, name, controller: true } as OwnerReference];
      const labels = mapOf(fieldAt(metadata, 'labels')) as Labels;
      const job = {
        apiVersion,
        kind: 'Job',
        metadata: { name: `${name}-0`, namespace, labels, ownerReferences },
        spec,
      };
      return name === undefined ? [] : job;
    });
}

export function hasExclusiveClaim(workload: Workload, manifests: readonly Manifest[]): boolean {
  return manifests.some((claim) => mountsClaim(workload, claim) && !allowsManyNodes(specOf(claim)));
}

export function mountsClaim({ namespace, spec: { volumes = [] } }: Workload, claim: Manifest): boolean {
  return (
    claim.object.kind === 'PersistentVolumeClaim' &&
    namespaceOf(claim) === namespace &&
    volumes.some(
      (volume) => mapOf(volume['persistentVolumeClaim'])['claimName'] === claim.object.metadata.name,
    )
  );
}

function servicesOf({ namespace, labels }: Workload, manifests: readonly Manifest[]): readonly string[] {
  return manifests.flatMap((manifest) => {
    if (!isService(manifest.object) || namespaceOf(manifest) !== namespace) return [];
    const matchLabels = specOf(manifest)['selector'] as Labels | undefined;
    return matchLabels !== undefined && matchesLabelSelector({ matchLabels }, labels)
      ? `${namespace}/${manifest.object.metadata.name}`
      : [];
  });
}
