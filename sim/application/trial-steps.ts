/** The timeline of each kind of trial. */

import { sampleOf } from '../cluster/admin/pod-selection.ts';
import type { RandomStream } from '../engine/core/random-streams.ts';
import { targetsMax } from '../scenario/actions/procedure.ts';
import type { RawStep } from '../scenario/read-timeline.ts';
import type { Application } from './application.ts';
import { spotNodesOf, startsJobs, whyInapplicable, type Trial } from './trials.ts';

/** How long a lost node or zone stays down at most. It covers detection, eviction and a leader election. */
export const downtimes = {
  fast: { 'node-loss': '12s', 'zone-loss': '20s' },
  default: { 'node-loss': '6.5m', 'zone-loss': '7m' },
} as const;

/** Covers the first metrics of the pods, and several decisions of an autoscaler. */
const autoscalingTime = '90s';
/** Covers the volumes, images and init containers of a Job. */
const jobStartTime = '30s';
const changeObservationTime = '60s';
/** A dependency stays down for this long after the liveness probes could fail, so that containers can stop. */
const dependencyMarginSeconds = 45;
const dependencySecondsMax = 600;

export function stepsOf(trial: Trial, application: Application, random: RandomStream): readonly RawStep[] {
  const { settings, exposure, manualJobs } = application;
  const settle: RawStep = { when: { settled: true }, within: settings.wait, heal: 'all' };
  const phases =
    whyInapplicable(application, trial.kind) === undefined
      ? phasesOf(trial, application, random).filter((steps) => steps.length > 0)
      : [];
  // Jobs come last, because a fault would rarely coincide with them.
  if (startsJobs(application, trial))
    phases.push([
      ...manualJobs.map((apply): RawStep => ({ apply, else: 'skip' })),
      { at: `+${jobStartTime}`, heal: 'all' },
    ]);
  return [
    settle,
    ...(exposure.scalesWithLoad ? [{ at: `+${autoscalingTime}`, heal: 'all' }, settle] : []),
    ...phases.flatMap(([first, ...rest], i) => [
      ...(i > 0 ? [settle] : []),
      // The pause lets the proxies catch up, and varies the fault's position between heartbeats.
      { at: `+${1000 + random.integer(1000)}ms`, ...first },
      ...rest.map((step) => ({ at: '+0s', ...step })),
    ]),
  ];
}

/** Returns lists of steps. Each list starts when the application has settled. */
function phasesOf(
  { kind, isPartition }: Trial,
  application: Application,
  random: RandomStream,
): readonly (readonly RawStep[])[] {
  const { settings, exposure, restartable, objects, previous } = application;
  const by = isPartition ? 'cut' : 'crash';
  const mayLoseCapacity = (each: 'node' | 'zone'): boolean =>
    exposure.mayLoseCapacity[each] ||
    (exposure.mayLoseCapacity.node && !settings.faults.includes('node-loss'));
  // Once a workload has survived a loss, the rest of it matters only if replacements can preempt pods or be blocked.
  const awaitsReplacements = (each: 'node' | 'zone'): boolean =>
    exposure.hasPriorities ||
    (kind !== 'placement' && !isPartition && (application.hasFixedNodes || mayLoseCapacity(each)));
  const lose = (each: 'node' | 'zone'): readonly RawStep[] => [
    {
      'fail-in-turn': {
        each,
        by,
        for: downtimes[settings.failover][`${each}-loss`],
        until: awaitsReplacements(each) ? 'replaced' : 'survived',
        within: settings.wait,
      },
    },
  ];
  const restarts = restartable.map((workload): RawStep => ({ rollout: { restart: workload } }));
  switch (kind) {
    case 'node-loss':
      return [lose('node')];
    case 'zone-loss':
      return [lose('zone')];
    case 'placement':
      return [lose('node'), lose('zone')];
    case 'drain':
      return [[{ 'upgrade-nodes': { within: settings.wait } }]];
    case 'rollout': {
      // Autoscalers are deleted first, because a version without one sets its replicas on purpose.
      const { removed = [], reloaded = [] } = previous ?? {};
      const autoscalers = removed.filter((object) => Object.hasOwn(object, 'horizontalpodautoscaler'));
      const remove = removed.filter((object) => !autoscalers.includes(object));
      const change = [
        ...autoscalers.map((object) => ({ delete: object, else: 'skip' as const })),
        { deploy: { objects, ...(remove.length > 0 && { remove }), 'scaled-up': true } },
        ...reloaded.map((restart) => ({ rollout: { restart } })),
      ];
      if (previous === undefined) return [change, restarts];
      // A restart can end an outage that the change has caused, so the second pass has none.
      if (isPartition) return [change, [{ at: `+${changeObservationTime}`, heal: 'all' }]];
      // A failed upgrade has not created its new workloads.
      return [change, restarts.map((step) => ({ ...step, else: 'skip' }))];
    }
    case 'control-plane': {
      const leader = ['leader', 'controller-leader', 'scheduler-leader'][random.integer(3)];
      const loss = [
        ...restarts,
        { at: `+${200 + random.integer(2800)}ms`, [by]: leader, as: 'lost' },
        { at: '+10s', ...(isPartition ? { heal: 'all' } : { restart: 'lost' }) },
      ];
      // The stored status is still that from before the fault, so the controllers get time to change it.
      const lossOfAll = [
        { crash: 'servers' },
        { at: '+10s', restart: 'servers' },
        { at: '+10s', heal: 'all' },
      ];
      return settings.controlPlane === 'full' ? [loss, lossOfAll] : [loss];
    }
    case 'cluster-restart':
      return [[{ reclaim: { host: 'agents', notice: '0s', for: '5s' } }]];
    case 'registry':
      return [[{ registry: 'down' }, { restart: 'agents' }]];
    case 'chaos':
      // The pause lets the kubelets report the effect.
      return application.experiments.map((chaos) => [
        { chaos, else: 'skip' },
        { at: '+3s', heal: 'all' },
      ]);
    case 'spot':
      return [[{ reclaim: { host: spotNodesOf(application) } }]];
    case 'dependency': {
      const seconds = Math.min(exposure.livenessSecondsMax + dependencyMarginSeconds, dependencySecondsMax);
      return sampleOf(exposure.dependencies, targetsMax, random).map((label) => {
        const [namespace, service] = label.split('/');
        return [{ 'take-down': { service, namespace, for: `${seconds}s` }, else: 'skip' }];
      });
    }
  }
}
