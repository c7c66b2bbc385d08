import { type RealDeployment } from './actions/action.ts';
import type { Report } from '../cluster/input/schema.ts';
import { roleText, leaseRoles } from '../cluster/roles.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import { isOutside } from '../checks/availability/service-workload.ts';
import type { ScenarioScope } from '../cluster/input/scenario-scope.ts';
import type { Behaviour } from '../cluster/containers/behaviour.ts';
import { exec } from './actions/exec.ts';
import { isStandIn, readImageSources } from './images.ts';
import { findEntrance } from './real-entrance.ts';
import type { RawScenario } from './raw-scenario.ts';
import type { Step } from './scenario.ts';
import { realTimingProblem } from './read-raft.ts';
import { clusterSettings } from './cluster-settings.ts';

const remedy = 'or remove `real` from `modes`';

/** The keys that a real run honours. Any other is rejected, so that a new key is never ignored. */
const supported = {
  group: 'count zone labels taints capacity',
  client:
    'name namespace port protocol main-port role every rate timeout retries backoff via host path controller bounds',
  behaviour: 'workload image labels container start ready cpu serve depends-on',
  serve: 'cpu wait distribution workers queue abandoned',
  cpu: 'at after use',
  'depends-on': 'service namespace port for timeout retries backoff',
};

/** Returns the paths of the keys of a behaviour that a stand-in cannot follow. */
export function keysBeyondStandIns(behaviour: Behaviour): readonly YamlPath[] {
  const beyond = (keys: string, path: YamlPath, value: object = {}): readonly YamlPath[] =>
    Object.keys(value).flatMap((key) => (keys.split(' ').includes(key) ? [] : [[...path, key]]));
  return [
    ...beyond(supported.behaviour, [], behaviour),
    ...beyond(supported.serve, ['serve'], behaviour.serve),
    ...(['cpu', 'depends-on'] as const).flatMap((key) =>
      (typeof behaviour[key] === 'object' ? behaviour[key] : []).flatMap((item, i) =>
        beyond(supported[key], [key, i], item),
      ),
    ),
  ];
}

/** Reports the features of a scenario with `modes: [sim, real]` that real processes do not support. */
export function validateRealMode(
  {
    modes,
    images = [],
    cluster,
    extensions,
    behaviours = [],
    controllers,
    workload = {},
    expect,
  }: RawScenario,
  { objects }: Pick<ScenarioScope, 'objects'>,
  timeline: readonly Step[],
  report: Report,
  errorAt: (line: number, message: string) => void,
): void {
  const deployment: RealDeployment = cluster.store === undefined ? 'hosts' : 'relays';
  const allowOnly = (keys: string, path: YamlPath, value: object = {}): void => {
    for (const key of Object.keys(value).filter((one) => !keys.split(' ').includes(one)))
      report([...path, key], ` is only available in simulation; remove it, ${remedy}`);
  };
  for (const [i, group] of (typeof cluster.agents === 'object' ? cluster.agents : []).entries()) {
    allowOnly(supported.group, ['cluster', 'agents', i], group);
    allowOnly('cpu memory pods', ['cluster', 'agents', i, 'capacity'], group.capacity);
  }
  for (const [i, target] of (workload.service ?? []).entries()) {
    allowOnly(supported.client, ['workload', 'service', i], target);
    const entrance = objects && isOutside(target) ? findEntrance(target, objects) : undefined;
    if (entrance?.ok === false) report(['workload', 'service', i, 'via'], ` ${entrance.error}, ${remedy}`);
  }
  // With other patterns, the run checks a behaviour when a stand-in gets it.
  const sources = readImageSources(images, '');
  const replacesAll = sources.standIns.some(({ pattern }) => pattern === '*');
  for (const [i, behaviour] of behaviours.entries()) {
    if (!replacesAll && (behaviour.image === undefined || !isStandIn(sources, behaviour.image))) continue;
    for (const path of keysBeyondStandIns(behaviour))
      report(['behaviours', i, ...path], ` is only available in simulation; remove it, ${remedy}`);
  }
  if (behaviours.length > 0 && sources.standIns.length === 0 && modes?.includes('sim') !== true)
    report(
      ['behaviours'],
      ' have no effect on real images; remove them, add `sim` to `modes`, or add a `stand-in` to `images`',
    );
  for (const [key, value] of Object.entries({ extensions, controllers }))
    if (value !== undefined) report([key], ` is only available in simulation; remove it, ${remedy}`);
  allowOnly('heartbeat election-timeout whole-ticks', ['cluster', 'raft'], cluster.raft);
  const raftProblem = cluster.raft && realTimingProblem(cluster.raft);
  if (raftProblem !== undefined) report(['cluster', 'raft'], ` ${raftProblem}, ${remedy}`);
  if (cluster.infer === true)
    report(['cluster', 'infer'], ` is only available in simulation; remove it, ${remedy}`);
  if ((cluster.spares ?? 0) > 0) {
    report(['cluster', 'spares'], ` is not supported on real processes; remove it, ${remedy}`);
  }
  for (const key of Object.keys(cluster)) {
    if (clusterSettings[key]?.real !== true)
      report(['cluster', key], ` is only available in simulation; remove it, ${remedy}`);
  }
  for (const name of ['membership', 'requests', 'secrets', 'health'] as const) {
    if (workload[name] === undefined) continue;
    report(['workload', name], ` is not supported on real processes; remove it, ${remedy}`);
  }
  for (const key of ['race', 'observers', 'topics'] as const)
    if (workload.api?.[key] !== undefined)
      report(['workload', 'api', key], ` is only available in simulation; remove it, ${remedy}`);
  for (const [i, final] of (expect.finally ?? []).entries()) {
    for (const name of ['processes-running', 'leases-expired', 'release'] as const) {
      if (final[name] === undefined) continue;
      report(['expect', 'finally', i, name], ` is only available in simulation; remove it, ${remedy}`);
    }
  }
  for (const name of ['faulty-minority', 'hung-disk'] as const)
    if (expect[name] !== undefined)
      report(['expect', name], ` is only available in simulation; remove it, ${remedy}`);
  for (const { line, action, value, user } of timeline) {
    // The command reaches its container without the API, so that it also works while no server does.
    if (user !== undefined && action === exec) errorAt(line, 'user does not apply to exec; remove it');
    const role = action.roles(value).find((one) => typeof one === 'string' && leaseRoles.has(one));
    if (role !== undefined) {
      errorAt(line, `the target ${roleText(role)} is only available in simulation; name a host, ${remedy}`);
    }
    const problem =
      action.real === undefined
        ? 'is only available in simulation; remove it'
        : action.real.problem(value, deployment);
    if (problem !== undefined) errorAt(line, `${action.name} ${problem}, ${remedy}`);
  }
}
