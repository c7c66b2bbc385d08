import { RandomStreams } from '../engine/core/random-streams.ts';
import type { RawCluster } from '../scenario/cluster-settings.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { targetLabel } from '../checks/availability/service-workload.ts';
import type { Application } from './application.ts';
import { stepsOf } from './trial-steps.ts';
import { isOutageUnavoidable, stopsAllPods, trialOf, trialText, type Trial } from './trials.ts';
import { durationMillis } from '../cluster/input/schema.ts';
import { defaults } from '../cluster/defaults.ts';
import { helmTimeoutMillis } from '../manifests/helm.ts';

/** The name of the final expectation. */
export const recoveryName = 'recovery';

const servers = 3;

export function applicationScenario(application: Application, seed: number): RawScenario {
  const { settings, nodeGroups, exposure } = application;
  const { failover, outageMax, availabilityMin, lostRequestsMax = 0, downtimeMax, wait } = settings;
  const trial = trialOf(settings, seed);
  const { kind } = trial;
  const previous = kind === 'rollout' ? application.previous : undefined;
  const bounded = application.services.filter(
    (one) => !isOutageUnavoidable(application, trial, targetLabel(one)),
  );
  // Bounds apply to all measured Services.
  const services = bounded.length > 0 ? bounded : application.services;
  const isWorst = kind === 'placement' || kind === 'spot' || (kind === 'rollout' && exposure.sharesDisks);
  // An outage has not ended until the load balancers use the recovered pods.
  const lagMillis = Math.max(0, ...services.map(({ registration = '0s' }) => durationMillis(registration)));
  const bounds = {
    ...(bounded.length > 0 && {
      'longest-outage': outageMax,
      'lost-requests': lostRequestsMax,
      ...(availabilityMin !== undefined && { availability: availabilityMin }),
    }),
    ...(downtimeMax !== undefined && !stopsAllPods(kind) && { 'longest-downtime': downtimeMax }),
  };
  return {
    name: `application-${trial.kind}`,
    about: `The application is tested while ${trialText(trial, application)}.`,
    cluster: {
      ...(settings.controlPlane === 'lean'
        ? { servers: 1, 'control-plane': 'lean' }
        : { servers: serversFor(trial, zonesOf(application)) }),
      provider: 'managed',
      infer: true,
      ...(isWorst && { placement: 'worst' }),
      agents: nodeGroups,
      timing: failover === 'fast' ? 'fast-failover' : failover,
    },
    'stand-ins': true,
    'hook-timeout': `${Math.max(helmTimeoutMillis, durationMillis(wait)) / 1000}s`,
    objects: (previous ?? application).objects,
    behaviours: [...(previous ?? settings).behaviours, { image: '*', start: defaults.start }],
    workload: { ...(services.length > 0 && { service: services }), health: true },
    timeline: stepsOf(trial, application, new RandomStreams(seed).stream('application')),
    expect: {
      ...(Object.keys(bounds).length > 0 && { bounds }),
      finally: [{ name: recoveryName, settled: true, stays: `${2 + lagMillis / 1000}s` }],
      within: wait,
      // The steps wait for the application themselves, and the test reports its own gaps.
      effects: false,
    },
    duration:
      exposure.observationMinutes > 0 && kind === settings.faults[0] && !trial.isPartition
        ? `${exposure.observationMinutes}m`
        : '1s',
  };
}

function serversFor({ kind }: Trial, zones: readonly string[]): NonNullable<RawCluster['servers']> {
  if (kind === 'control-plane') return servers;
  // One server is cheaper to simulate. With too few zones, the loss of one could take the servers' quorum.
  if (kind !== 'zone-loss' || zones.length < servers) return 1;
  return zones.slice(0, servers).map((zone) => ({ count: 1, zone }));
}

export function zonesOf({ nodeGroups }: Pick<Application, 'nodeGroups'>): readonly string[] {
  return [...new Set(nodeGroups.map(({ zone }) => zone))];
}
