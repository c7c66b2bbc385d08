/**
 * A kube-scheduler binary as a placement policy. drydock keeps the queue and the gangs, as for any other placement
 * policy, and one plugin asks the binary for each pod's node or victims.
 */

import { listOf, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { timeoutMillisOf } from '../../../src/host/policies/read-scheduler.ts';
import {
  unschedulable,
  type Nomination,
  type NodeFilter,
  type Plugin,
} from '../../../src/scheduler/framework.ts';
import type { CommandPart, SchedulerSettings } from '../../../src/scheduler/loading/bundle.ts';
import type { PolicyPart } from '../../../src/scheduler/loading/combine.ts';
import { defaultPreemption } from '../../../src/scheduler/plugins/default-preemption.ts';
import { gpuShare } from '../../../src/scheduler/plugins/gpu-share.ts';
import { defaultPlugins } from '../../../src/scheduler/plugins/registry.ts';
import { policy as profileOf } from '../../../src/scheduler/policies/policy.ts';
import { wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import type { NodeSnapshot } from '../../../src/scheduler/state/node-snapshot.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';
import { ClusterChanges } from './cluster-changes.ts';
import { SchedulerProcess, type Decision } from './scheduler-process.ts';

/** drydock's copies of these filters spare the binary the pods that fit nowhere, which most waiting pods are. */
const screeningFilters = new Set([
  'NodeUnschedulable',
  'TaintToleration',
  'NodeAffinity',
  'NodeResourcesFit',
]);
/** The plugins of kubernetes-sigs/scheduler-plugins whose decisions depend on the current time. */
const wallClockPlugins = new Set([
  'Coscheduling',
  'LoadVariationRiskBalancing',
  'LowRiskOverCommitment',
  'NodeMetadata',
  'Peaks',
  'PreemptionToleration',
  'TargetLoadPacking',
]);

/** @throws PolicyError */
export function startScheduler(
  policy: string,
  { name, words, values }: CommandPart,
  { configuration, omitted }: SchedulerSettings,
  report: (line: string) => void,
): PolicyPart {
  const warn = (line: string): void => report(`policy ${policy}: ${line}`);
  if (omitted.length > 0) warn(`the scheduler runs without ${omitted.join(', ')} of its configuration`);
  const process = new SchedulerProcess(policy, {
    words,
    configuration,
    timeoutMillis: timeoutMillisOf(values),
    warn,
  });
  for (const plugin of process.pluginsAt().filter((each) => wallClockPlugins.has(each)))
    warn(
      `plugin ${plugin} needs the wall clock, which does not follow simulated time: check the result with --on live --scheduler`,
    );
  for (const plugin of process.ownPluginsAt('QueueSort'))
    warn(
      `the order of plugin ${plugin} has no effect, because a replay offers pods one at a time, by priority and arrival`,
    );
  const screens = process
    .pluginsAt('Filter')
    .filter(
      (each) =>
        screeningFilters.has(each) && !(each === 'NodeResourcesFit' && ignoresResources(configuration)),
    );
  const kept = new Set([
    'PrioritySort',
    'DefaultBinder',
    ...process.pluginsAt('PreEnqueue').filter((each) => each === 'SchedulingGates'),
    ...screens,
  ]);
  const local = defaultPlugins.map(({ plugin }) => plugin).filter((plugin) => kept.has(plugin.name));
  const decisions = new Decisions(process, [...local, gpuShare], warn);
  const hasOwnFilters = [...process.ownPluginsAt('PreFilter'), ...process.ownPluginsAt('Filter')].length > 0;
  const placement: Plugin = {
    name: 'KubeScheduler',
    preFilter: (pod, snapshot) => decisions.filterFor(pod, snapshot),
    helps: ({ type }, { affinity, topologySpreadConstraints }) =>
      type !== 'pod-placed' ||
      hasOwnFilters ||
      affinity.podAffinity !== undefined ||
      topologySpreadConstraints.length > 0,
  };
  const hasOwnPreemption = process.ownPluginsAt('PostFilter').length > 0;
  const screenPreemption = defaultPreemption();
  const preemption: Plugin = {
    // Under this name, the replay asks only if some pod has a lower priority.
    name: hasOwnPreemption ? 'KubeSchedulerPreemption' : 'DefaultPreemption',
    postFilter: (pod, trial) =>
      // Like the filters, drydock's own preemption only spares the binary the pods for which no victims make room.
      hasOwnPreemption || decisions.hasRejected(pod) || screenPreemption.postFilter!(pod, trial) !== undefined
        ? decisions.nominationFor(pod, trial.snapshot)
        : undefined,
  };
  const preempts = hasOwnPreemption || process.pluginsAt('PostFilter').includes('DefaultPreemption');
  const plugins = [...local, placement, ...(preempts ? [preemption] : [])].map((plugin) => ({
    plugin,
    weight: 0,
  }));
  return { name, profile: profileOf(name, plugins), dispose: () => process.stop() };
}

function ignoresResources({ profiles }: JsonMap): boolean {
  return listOf(mapOf(listOf(profiles)[0])['pluginConfig']).some((entry) =>
    Object.keys(mapOf(mapOf(entry)['args'])).some((field) => field.startsWith('ignoredResource')),
  );
}

class Decisions {
  readonly #process: SchedulerProcess;
  readonly #screens: readonly Plugin[];
  readonly #changes = new ClusterChanges();
  readonly #warn: (line: string) => void;
  #hasSharedGpus = false;
  /** The last rejection. One cycle needs it for its filter and again for its preemption. */
  #rejected: { readonly pod: PodView; readonly decision: Decision } | undefined;

  constructor(process: SchedulerProcess, local: readonly Plugin[], warn: (line: string) => void) {
    this.#process = process;
    this.#screens = local.filter(({ filter }) => filter !== undefined);
    this.#warn = warn;
  }

  filterFor(pod: PodView, snapshot: NodeSnapshot): NodeFilter | undefined {
    const mayFit = snapshot.nodes.some((node) =>
      this.#screens.every((each) => each.filter!(pod.shape, node) === undefined),
    );
    if (!mayFit) return undefined;
    const decision = this.#decide(pod, snapshot);
    if (decision.type === 'unschedulable')
      return {
        everywhere: unschedulable(decision.message.replace(/^0\/\d+ nodes are available: |\.$/g, '')),
      };
    const other = unschedulable('node(s) were not selected by the scheduler');
    return {
      nodeNames: new Set([decision.node]),
      filter: ({ name }) => (name === decision.node ? undefined : other),
    };
  }

  hasRejected({ uid }: PodView): boolean {
    return this.#rejected?.pod.uid === uid;
  }

  nominationFor(pod: PodView, snapshot: NodeSnapshot): Nomination | undefined {
    const decision = snapshot.nodes.length === 0 ? undefined : this.#decide(pod, snapshot);
    if (decision?.type !== 'unschedulable') return undefined;
    const victims = [...new Set(decision.victims)]
      .toSorted()
      .flatMap((key) => this.#changes.placedPod(key) ?? []);
    return victims[0] && { node: victims[0].node, victims: victims.map((victim) => victim.pod) };
  }

  #decide(pod: PodView, snapshot: NodeSnapshot): Decision {
    const changes = this.#changes.take(snapshot, pod);
    const last = this.#rejected;
    if (changes.length === 0 && last?.pod.uid === pod.uid && last.pod.shape === pod.shape)
      return last.decision;
    if (!this.#hasSharedGpus && (pod.shape.gpu?.milli ?? wholeGpuMilli) < wholeGpuMilli) {
      this.#hasSharedGpus = true;
      this.#warn('kube-scheduler cannot share a GPU, so a pod that requests a fraction occupies a whole one');
    }
    const object = this.#changes.pendingPod(pod);
    const decision = this.#process.decide({
      type: 'decide',
      changes,
      pod: object,
      startTime: this.#changes.startTime(snapshot.nowMillis),
    });
    this.#rejected = decision.type === 'unschedulable' ? { pod, decision } : undefined;
    if (decision.type === 'unschedulable') return decision;
    if (snapshot.node(decision.node) === undefined)
      this.#process.fail(`it bound pod ${pod.name} to the unknown node ${decision.node}`);
    this.#changes.bound(pod, object, decision.node);
    return decision;
  }
}
