/** Properties of verdicts, on scenarios from the swarm's generators. */

import { describe, expect, it } from 'vitest';

import { testedPort } from '../../../sim/checks/availability/service-workload.ts';
import { isMinimum } from '../../../sim/checks/metrics/check-bounds.ts';
import { describeMetric } from '../../../sim/checks/metrics/metric.ts';
import { durationMillis } from '../../../sim/cluster/input/schema.ts';
import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import { generateScenario } from '../../../sim/swarm/scopes.ts';
import { oneOf, seedsUpTo } from '../../thorough.ts';

const run = (scenario, seed) =>
  runTimedSimulation(readScenario(JSON.stringify(scenario), 'generated.yaml', '.'), { seed });

/**
 * Returns one generated workload that has a Service, as a user would test it: with a client, and with the operations on
 * it that the seed has. It has no fault, and no behaviour that fails.
 */
function application(seed) {
  const { cluster, objects = [], timeline, behaviours = [] } = generateScenario(seed, 'cluster');
  const service = objects.find(
    ({ kind, metadata, spec }) =>
      kind === 'Service' && !metadata.namespace && spec.selector && !spec.externalName,
  );
  if (service === undefined || !testedPort(service).ok) return [];
  const { name } = service.metadata;
  const workload = objects.find(({ metadata, spec }) => metadata.name === name && spec?.template);
  if (!['Deployment', 'StatefulSet', 'DaemonSet'].includes(workload?.kind)) return [];
  const isOwn = (step) => Object.values(step).some((value) => value?.[workload.kind.toLowerCase()] === name);
  const isOperation = (step) => actions.some((action) => action.name in step && action.isOperation);
  const steps = timeline.filter((step) => isOwn(step) && isOperation(step) && !('delete' in step));
  const scenario = {
    name: 'generated',
    cluster: {
      servers: 1,
      agents: cluster.agents,
      'control-plane': 'lean',
      timing: 'fast',
      provider: cluster.provider,
    },
    objects: objects.filter(
      ({ kind, metadata }) =>
        !metadata.namespace &&
        !metadata.ownerReferences &&
        (metadata.name === name || ['ConfigMap', 'Secret', 'ServiceAccount', 'PriorityClass'].includes(kind)),
    ),
    behaviours: behaviours
      .filter(({ image }) => image?.includes(name))
      .map((one) => ({ ...one, exit: undefined, fail: undefined })),
    workload: { service: [{ name }] },
    timeline: [...steps, { at: '+1s', rollout: { restart: { [workload.kind.toLowerCase()]: name } } }].map(
      (step) => ({ ...step, expect: 'any' }),
    ),
    expect: { 'internal-rules': false },
    duration: '30s',
  };
  return { seed, scenario };
}

const applications = seedsUpTo(60).flatMap(application);
const stores = seedsUpTo(24).map((seed) => ({ seed, scenario: generateScenario(seed, 'store') }));
const withBounds = (scenario, bounds) => ({ ...scenario, expect: { ...scenario.expect, bounds } });

/** Returns the nearest limit that a value violates, or undefined if there is none. */
function limitBeyond(metric, value) {
  const { unit } = describeMetric(metric);
  const limit = value + (isMinimum(metric) ? 1 : -1) * (unit === '' || unit === 'B' ? 1 : 0.001);
  if (limit < 0 || (unit === '%' && limit > 100)) return undefined;
  return unit === 'ms' || unit === '%' ? `${limit.toFixed(6)}${unit}` : limit;
}

it('has generated applications to test', () => {
  expect(applications.length).toBeGreaterThan(15);
});

it.each([...oneOf(stores), ...oneOf(applications)])(
  'a bound just beyond a metric is violated, and changes no metric: $scenario.name $seed',
  async ({ seed, scenario }) => {
    const { metrics } = await run(scenario, seed);
    const limits = Object.entries(metrics)
      .map(([metric, value]) => [metric, limitBeyond(metric, value)])
      .filter(([, limit]) => limit !== undefined);
    expect(limits.length).toBeGreaterThan(0);
    // A run continues for some seconds after an outage has exceeded its bound, so that bound has a run of its own.
    for (const [waits, some] of Map.groupBy(limits, ([name]) => name.startsWith('longest-'))) {
      const bounded = await run(withBounds(scenario, Object.fromEntries(some)), seed);
      expect(bounded.violations.map(({ checker }) => checker)).toEqual(
        expect.arrayContaining(metrics.availability === 0 ? ['service-answers'] : some.map(([name]) => name)),
      );
      if (!waits) expect(bounded.metrics).toEqual(metrics);
    }
  },
);

describe.each(oneOf(applications))('the application of seed $seed', ({ seed, scenario }) => {
  it('violates `lost-requests: 0` if a request fails without a fault', async () => {
    const { verdict, metrics } = await run(withBounds(scenario, { 'lost-requests': 0 }), seed);
    expect(metrics['lost-requests']).toBe(metrics['failed-requests']);
    expect(verdict).toBe(metrics['failed-requests'] === 0 ? 'passed' : 'failed');
  });

  it('keeps a complete pass when it runs three times as long', async () => {
    const { metrics } = await run(scenario, seed);
    const bounds = {
      'lost-requests': metrics['lost-requests'] ?? 0,
      'longest-outage': `${Math.ceil(metrics['longest-outage'] ?? 0)}ms`,
    };
    const first = await run(withBounds(scenario, bounds), seed);
    const duration = `${Math.ceil(3 * Math.max(durationMillis(scenario.duration), first.simulatedMillis))}ms`;
    const longer = await run({ ...withBounds(scenario, bounds), duration }, seed);
    const isCompletePass = first.verdict === 'passed' && first.untested === undefined;
    expect(isCompletePass ? longer.violations : []).toEqual([]);
  });
});
