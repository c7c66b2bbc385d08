import { groupOf } from '../checks/metrics/bounds.ts';
import { subjectOf } from '../checks/metrics/metric.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import type { Service } from '../../src/api/types/service.ts';
import { suggestion } from '../../src/base/nearest.ts';
import { controllerKinds } from '../checks/availability/ingress-controllers.ts';
import { workloadId } from '../cluster/containers/behaviour.ts';
import { readRate, type ClientDemand } from '../checks/availability/client-rate.ts';
import { millisBounds, validateRange } from '../cluster/input/ranges.ts';
import { durationMillis, type Report } from '../cluster/input/schema.ts';
import { backoffMillisMax, policyOf } from '../cluster/load/request-policy.ts';
import type { ReadFile } from '../manifests/read-files.ts';
import type { RawScenario } from './raw-scenario.ts';
import type { ScenarioScope } from '../cluster/input/scenario-scope.ts';
import {
  everyMillisOf,
  isOutside,
  isPort,
  isService,
  targetLabel,
  timeoutMillisOf,
  type ServiceTarget,
} from '../checks/availability/service-workload.ts';

const everyMillisMin = 10;
/** Together with `everyMillisMin`, this bounds the number of requests in flight. */
const timeoutMillisMax = 60_000;

/** Validates the workload and its bounds beyond their schemas. */
export function validateServiceWorkload(
  { workload, expect }: Pick<RawScenario, 'workload' | 'expect'>,
  { agents, objects }: Pick<ScenarioScope, 'agents' | 'objects'>,
  report: Report,
): void {
  if (workload?.health === true && agents === 0)
    report(['workload', 'health'], ' requires nodes; set `servers` and `agents` in cluster');
  if (workload?.health !== true && expect.bounds?.['longest-downtime'] !== undefined)
    report(['expect', 'bounds', 'longest-downtime'], ' measures nothing; add `workload: {health: true}`');
  const targets = workload?.service;
  const labels = targets?.map(targetLabel) ?? [];
  for (const bound of Object.keys(expect.bounds ?? {}).filter((name) => groupOf(name) === 'services')) {
    const [path, label] = [['expect', 'bounds', bound], subjectOf(bound)];
    if (targets === undefined) report(path, ' measures nothing; add `workload: {service: [{name: NAME}]}`');
    else if (label !== undefined && !labels.includes(label))
      report(path, ` names no client; expected one of ${labels.join(', ')} after the colon`);
  }
  if (targets === undefined) return;
  if (agents === 0) report(['workload', 'service'], ' requires nodes; set `servers` and `agents` in cluster');
  for (const [i, target] of targets.entries()) {
    const problem =
      labels.indexOf(labels[i]!) < i
        ? ` repeats ${labels[i]}; remove it`
        : (timingProblem(target) ??
          (objects && (referenceProblem(target, objects.filter(isService)) ?? pathProblem(target, objects))));
    if (problem !== undefined) report(['workload', 'service', i], problem);
    if (target.nodes !== undefined && isOutside(target))
      report(
        ['workload', 'service', i, 'nodes'],
        ' only applies to callers inside the cluster; remove it or `via`',
      );
  }
}

/** Returns the demand of each `service` client that has a rate. */
export function readRates(
  { workload, duration }: RawScenario,
  readFile: ReadFile,
  report: Report,
): readonly (ClientDemand | undefined)[] {
  return (workload?.service ?? []).map((target, i) => {
    if (target.rate === undefined) return undefined;
    const { timeoutMillis, retries, backoffMillis } = policyOf(target, timeoutMillisOf(target));
    const lifeMillis =
      timeoutMillis + retries * (timeoutMillis + Math.min(backoffMillisMax, backoffMillis[1] * 2 ** retries));
    const read = readRate(target.rate, durationMillis(duration), lifeMillis, readFile);
    if (!read.ok) report(['workload', 'service', i, 'rate'], read.error);
    return read.ok ? read.value : undefined;
  });
}

function timingProblem(target: ServiceTarget): string | undefined {
  if (target.rate !== undefined && target.every !== undefined)
    return ' has both `rate` and `every`; remove one';
  if (target.backoff !== undefined && target.retries === undefined)
    return '.backoff has no effect; add `retries`';
  const reversed = validateRange(target.backoff, millisBounds);
  if (reversed !== undefined) return `.backoff ${reversed}`;
  for (const key of ['registration', 'health-check'] as const)
    if (key in target && !isOutside(target))
      return `.${key} has no effect; add \`via: ingress\` or \`via: load-balancer\``;
  if (everyMillisOf(target) < everyMillisMin)
    return `.every is ${target.every}; expected at least ${everyMillisMin}ms`;
  const timeoutMillis = timeoutMillisOf(target);
  return timeoutMillis > 0 && timeoutMillis <= timeoutMillisMax
    ? undefined
    : `.timeout is ${target.timeout}; expected a positive duration of at most ${timeoutMillisMax / 1000}s`;
}

function pathProblem(target: ServiceTarget, objects: readonly NewObject<ApiObject>[]): string | undefined {
  const { via, host, controller = 'none' } = target;
  if (target.protocol === 'tcp' && (via === 'ingress' || (host ?? target.path) !== undefined))
    return '.protocol is tcp, but `host`, `path` and `via: ingress` need HTTP; remove one';
  if (host !== undefined && !isOutside(target)) return '.host has no effect; add `via: ingress`';
  if (target.controller !== undefined && via !== 'ingress')
    return '.controller has no effect; add `via: ingress`';
  const known = objects.filter(({ kind = '' }) => controllerKinds.includes(kind)).map(workloadId);
  return controller === 'none' || known.includes(controller)
    ? undefined
    : `.controller: the scenario creates no ${controller}${suggestion(controller, known)}`;
}

function referenceProblem(
  { name, namespace = 'default', port }: ServiceTarget,
  services: readonly NewObject<Service>[],
): string | undefined {
  const keyOf = ({ metadata }: NewObject<Service>): string =>
    `${metadata.namespace ?? 'default'}/${metadata.name}`;
  const key = `${namespace}/${name}`;
  const versions = services.filter((service) => keyOf(service) === key);
  if (versions.length === 0) {
    const known = [...new Set(services.map(keyOf))];
    const remedy =
      known.length === 0
        ? 'add it to `objects`'
        : `its Services are ${known.join(', ')}${suggestion(key, known)}`;
    return `: the scenario creates no Service ${key}; ${remedy}`;
  }
  const ports = versions.flatMap(({ spec }) => spec.ports ?? []);
  if (port === undefined || ports.some((one) => isPort(one, port))) return undefined;
  const remedy = ports.length === 0 ? 'remove `port`' : `use ${ports.map((one) => one.port).join(' or ')}`;
  return `: Service ${key} has no port ${port}; ${remedy}`;
}
