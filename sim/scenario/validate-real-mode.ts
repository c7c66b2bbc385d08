import { type RealDeployment } from './actions/action.ts';
import type { Report } from '../cluster/input/schema.ts';
import { roleText, leaseRoles } from '../cluster/roles.ts';
import type { RawScenario } from './raw-scenario.ts';
import type { Step } from './scenario.ts';
import { clusterSettings } from './cluster-settings.ts';

const remedy = 'or remove `real` from `modes`';

/** Reports the features of a scenario with `modes: [sim, real]` that real processes do not support. */
export function validateRealMode(
  { cluster, extensions, behaviours, controllers, workload = {}, expect }: RawScenario,
  timeline: readonly Step[],
  report: Report,
  errorAt: (line: number, message: string) => void,
): void {
  const deployment: RealDeployment = cluster.store === undefined ? 'hosts' : 'relays';
  for (const [i, group] of (typeof cluster.agents === 'object' ? cluster.agents : []).entries())
    for (const key of ['capacity', 'joined'] as const)
      if (group[key] !== undefined)
        report(['cluster', 'agents', i, key], ` is only available in simulation; remove it, ${remedy}`);
  for (const [i, target] of (workload.service ?? []).entries())
    for (const key of ['via', 'delay', 'registration', 'quorum'] as const)
      if (target[key] !== undefined && target[key] !== 'proxy')
        report(['workload', 'service', i, key], ` is only available in simulation; remove it, ${remedy}`);
  for (const [key, value] of Object.entries({ extensions, behaviours, controllers }))
    if (value !== undefined) report([key], ` is only available in simulation; remove it, ${remedy}`);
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
    for (const name of [
      'processes-running',
      'leases-expired',
      'release',
      'cel',
      'settled',
      'stays',
    ] as const) {
      if (final[name] === undefined) continue;
      report(['expect', 'finally', i, name], ` is only available in simulation; remove it, ${remedy}`);
    }
  }
  for (const name of ['faulty-minority', 'hung-disk'] as const)
    if (expect[name] !== undefined)
      report(['expect', name], ` is only available in simulation; remove it, ${remedy}`);
  if (expect.eventually !== undefined || expect.always?.some((one) => typeof one !== 'string') === true) {
    report(['expect'], ` has assertions, which are only available in simulation; remove them, ${remedy}`);
  }
  for (const { line, trigger, action, value, user } of timeline) {
    if (user !== undefined) errorAt(line, `user is only available in simulation; remove it, ${remedy}`);
    if (trigger.type === 'when' && ['cel', 'settled'].includes(trigger.condition.type))
      errorAt(line, `${trigger.condition.type} is only available in simulation; remove it, ${remedy}`);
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
