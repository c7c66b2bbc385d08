/** Decides what each seed does to an application, and which seeds are worth running. */

import { isSpot } from '../cluster/cloud/spot.ts';
import type { Application, FaultKind, TestSettings } from './application.ts';

/** What one seed does to the application. */
export interface Trial {
  readonly kind: FaultKind;
  /** Seeds alternate between power loss and network partitions, after each pass over the kinds. */
  readonly isPartition: boolean;
}

/** The run in which something was found. */
export interface Origin {
  readonly seed: number;
  readonly fault: FaultKind;
  /** What the run did, such as "each zone loses power in turn". */
  readonly trial: string;
  /** The shell command that repeats the run. */
  readonly replay: string;
}

export function trialOf({ faults }: TestSettings, seed: number): Trial {
  // Seed 1 is the first of a pass.
  const index = (seed + 2 * faults.length - 1) % (2 * faults.length);
  return { kind: faults[index % faults.length]!, isPartition: index >= faults.length };
}

export function trialText({ kind, isPartition }: Trial, { previous }: Application): string {
  if (kind === 'rollout' && isPartition && previous !== undefined) return 'the new version is deployed';
  const fails = isPartition ? 'is cut off' : 'loses power';
  return {
    'node-loss': `each node ${fails} in turn`,
    'zone-loss': `each zone ${fails} in turn`,
    drain: 'the nodes are drained back to back',
    rollout: 'the manifests are applied and every workload is restarted',
    'control-plane': `the leading server ${fails} during a rollout`,
    placement: `pods have the worst placement that their manifests allow, and a node and then a zone ${fails}`,
    'cluster-restart': 'all nodes are replaced at once',
    registry: 'the nodes reboot during an outage of the image registry',
    spot: 'all spot nodes are reclaimed',
    chaos: 'each Chaos Mesh experiment runs in turn',
    dependency: 'each dependency is down in turn',
  }[kind];
}

/** Returns the names of the nodes that are spot capacity. */
export function spotNodesOf({ nodeGroups }: Application): readonly string[] {
  return nodeGroups
    .flatMap(({ count, labels }) => Array.from({ length: count }, () => isSpot(labels)))
    .flatMap((spot, i) => (spot ? `agent-${i + 1}` : []));
}

/** Returns why a kind of fault cannot affect the application, or undefined if it can. */
export function whyInapplicable(application: Application, kind: FaultKind): string | undefined {
  const { exposure } = application;
  if (kind === 'chaos' && application.experiments.length === 0)
    return 'the manifests have no Chaos Mesh experiment';
  if (kind === 'placement' && !exposure.hasReplicas) return 'no workload has several replicas';
  if (kind === 'registry' && !exposure.alwaysPulls)
    return 'every container can start from the image on its node';
  if (kind === 'spot' && spotNodesOf(application).length === 0)
    return 'no pod selects or tolerates spot nodes';
  if (kind === 'dependency' && exposure.dependencies.length === 0)
    return 'no behaviour has depends-on, and no liveness probe checks a dependency';
  return undefined;
}

/**
 * Returns the seeds of a test without `--seeds`: one for each kind that can affect the application, and the partition
 * of nodes. A change from another version also runs without restarts.
 * The `idle` kinds are left out. If none remains, seed 1 still tests that the application starts.
 */
export function defaultSeeds(application: Application, idle: readonly FaultKind[] = []): readonly number[] {
  const { faults } = application.settings;
  const seeds = faults.flatMap((kind, i) => (whyInapplicable(application, kind) === undefined ? i + 1 : []));
  if (faults.includes('node-loss')) seeds.push(faults.length + faults.indexOf('node-loss') + 1);
  if (application.previous !== undefined) seeds.push(upgradeSeed(application));
  const useful = seeds.filter((seed) => !idle.includes(trialOf(application.settings, seed).kind));
  return useful.length === 0 ? [1] : useful;
}

/** Returns the seed that deploys the new version without restarts. */
export function upgradeSeed({ settings: { faults } }: Application): number {
  return faults.length + faults.indexOf('rollout') + 1;
}

/** Reports whether a trial starts the rare CronJobs, and waits for the pods of Jobs. One trial of a pass does. */
export function startsJobs(application: Application, { kind, isPartition }: Trial): boolean {
  const { settings, exposure, previous } = application;
  // The registry stays down.
  if (!exposure.hasJobs || kind === 'registry') return false;
  // These can be the only run of a test.
  if (kind === 'rollout' && isPartition && previous !== undefined) return true;
  if (!exposure.hasDrainablePods) return true;
  const first = settings.faults.find(
    (one) => one !== 'registry' && whyInapplicable(application, one) === undefined,
  );
  return kind === (first ?? kind) && !isPartition;
}

/** Reports whether no manifest could keep a Service up in this trial, so that it only has to recover. */
export function isOutageUnavoidable({ exposure }: Application, { kind }: Trial, service: string): boolean {
  if (kind === 'rollout' || kind === 'control-plane') return exposure.singleWriterServices.includes(service);
  return stopsAllPods(kind);
}

/** Reports whether a kind of fault stops all pods of a workload, whatever its manifest says. */
export function stopsAllPods(kind: FaultKind): boolean {
  return kind === 'cluster-restart' || kind === 'registry' || kind === 'dependency';
}
