import { equalJson } from '../../../../src/api/formats/json.ts';
import type { HorizontalPodAutoscaler } from '../../../../src/api/types/autoscaling.ts';
import type { Scale } from '../../../../src/api/types/core.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { deployments, horizontalPodAutoscalers, pods } from '../../../../src/client/resources.ts';
import { horizontalPodAutoscaler } from '../../../../src/controllers/autoscaling/horizontal-pod-autoscaler.ts';
import { downWindowSecondsDefault } from '../../../../src/controllers/autoscaling/scaling-limits.ts';
import { discrepancy, statusDiscrepancies } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import { isSameObject } from '../../../checks/checkers/workloads/objects.ts';
import type { Problem } from '../../../checks/checkers/workloads/workload-checker.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { populate } from '../objects/population.ts';
import { containers, each } from '../objects/vocabulary.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { serveMetrics, type Evaluation } from '../stand-ins/metrics.ts';
import { populateReportedPods } from '../stand-ins/reported-objects.ts';
import { countSchema, keysSchema } from '../value-schemas.ts';

const periodMillis = 15_000;
const rules = defineRules('autoscaler', {
  'scales-by-metrics':
    'An autoscaler changes the scale that it has read, no further than each recommendation in its window.',
  'follows-metrics':
    'An autoscaler reads its metrics every 15 s, and reaches and reports their recommendation.',
});

export const autoscalerComponent = defineReconciler({
  name: 'autoscaler',
  weight: 0.7,
  durationsMillis: [30_000, 60_000, 200_000],
  writes: [horizontalPodAutoscalers],
  reads: [pods],
  calls: ['paths', 'deployments', 'deployments:write'],
  actions: { load: keysSchema({ metric: { enum: [0, 1] }, value: countSchema }) },
  users(random, plan) {
    const source = { metric: { name: 'load' }, target: { type: 'AverageValue', averageValue: '1' } };
    const base = () => ({
      spec: { maxReplicas: 8, metrics: random.pick([null, [{ type: 'External', external: source }]]) },
    });
    const values = {
      ...each('averageValue MetricTarget.value', ['1', '3']),
      ...each('resource.name containerResource.name', ['cpu', 'memory']),
    };
    const focus = [
      'spec.metrics',
      'spec.minReplicas',
      'spec.behavior',
      'spec.behavior.scaleDown.stabilizationWindowSeconds',
    ];
    const spec = () => ({
      containers: [{ ...containers[0], resources: { requests: { cpu: '4', memory: '4' } } }],
    });
    plan.mix(8, [(at) => plan.add(at, 'load', { metric: random.integer(2), value: random.integer(9) })]);
    return [
      ...populate(plan, {
        ref: deployments,
        names: ['web'],
        base: () => ({ spec: { replicas: 4 } }),
        focus: ['spec.replicas'],
        isStable: true,
      }),
      ...populate(plan, {
        ref: horizontalPodAutoscalers,
        names: ['web'],
        base,
        values,
        focus,
        isStable: true,
      }),
      ...populateReportedPods(plan, { focus: ['spec.containers.resources'] }, spec),
    ];
  },
  setUp(run) {
    const { api, world } = run;
    const { loads, evaluationsIn } = serveMetrics(run);
    run.onChange(deployments, ({ key }) =>
      run.after(100, () => {
        const target = api.find(deployments, key);
        if (target) api.patch(deployments, key, { status: { replicas: target.spec.replicas } }, 'status');
      }),
    );
    run.calls.onSend.add(({ instance, verb, subresource, key, body }) => {
      if (subresource !== 'scale' || verb !== 'update') return;
      const own = evaluationsIn(key).filter((one) => one.instance === instance);
      const problem = own.length > 0 && checkStep(own, body as Scale);
      run.check(rules['scales-by-metrics'], !problem, () => `scaled ${key}, but ${problem}`);
    });
    run.rules.addGoal({
      ...rules['follows-metrics'],
      appliesTo: ({ kind }) => kind === 'HorizontalPodAutoscaler',
      *find() {
        for (const one of api.list(horizontalPodAutoscalers)) {
          const evaluations = evaluationsIn(keyOf(one));
          const last = evaluations.at(-1);
          if (!last || !equalJson(last.autoscaler.spec, one.spec)) continue;
          if (world.now > last.atMillis + periodMillis) yield discrepancy(one, 'is not evaluated');
          const current = last.scale?.spec.replicas ?? 0;
          // The last evaluation may still wait for its first response.
          const hasRead = evaluations.slice(-2).some(({ proposals }) => proposals.length > 0);
          if (current > 0 && !hasRead && one.spec.metrics?.some(({ object }) => !object))
            yield discrepancy(one, 'does not read its metrics', { extraMillis: periodMillis });
          if (!last.scale || last.wanted === undefined) continue;
          const wanted = Math.min(one.spec.maxReplicas, Math.max(one.spec.minReplicas ?? 1, last.wanted));
          const { selectPolicy, policies = [], windowMillis } = rulesOf(one, wanted > current);
          const extraMillis =
            windowMillis +
            periodMillis +
            1000 * Math.max(15, ...policies.map((policy) => policy.periodSeconds));
          // Without a behavior, an autoscaler returns to a higher recommendation until the window has passed.
          const hasReturned = !one.spec.behavior && (one.status?.desiredReplicas ?? 0) > current;
          if (wanted === current && !hasReturned)
            yield* statusDiscrepancies(one, { currentReplicas: current, desiredReplicas: current });
          else if (selectPolicy !== 'Disabled')
            yield discrepancy(
              one,
              `has not scaled v${last.scale.metadata.resourceVersion} ${wanted > current ? 'up' : 'down'}`,
              { extraMillis },
            );
        }
      },
    });
    return {
      controllers: [horizontalPodAutoscaler],
      actions: { load: ({ metric, value }: { metric: number; value: number }) => (loads[metric] = value) },
      // The next period retries whatever has failed.
      backoffMillisMax: periodMillis,
      settlesEarly: true,
      quietMillis: 20_000,
      // Recommendations change with the age of the pods, and each change is checked.
      isRoutine: () => run.phase !== 'settling',
    };
  },
});

function rulesOf({ spec: { behavior } }: HorizontalPodAutoscaler, isUp: boolean) {
  const given = isUp ? behavior?.scaleUp : behavior?.scaleDown;
  return {
    ...given,
    windowMillis: 1000 * (given?.stabilizationWindowSeconds ?? (isUp ? 0 : downWindowSecondsDefault.value)),
  };
}

/** `evaluations` are those of the instance, and end with the one that sends `next`. */
function checkStep(evaluations: readonly Evaluation[], next: Scale): Problem {
  const { autoscaler, scale, wanted, atMillis, term } = evaluations.at(-1)!;
  if (scale?.metadata.resourceVersion !== next.metadata.resourceVersion)
    return 'not the version that it had read';
  const [from, to] = [scale.spec.replicas ?? 0, next.spec.replicas ?? 0];
  const bounded = Math.min(autoscaler.spec.maxReplicas, Math.max(autoscaler.spec.minReplicas ?? 1, from));
  if (bounded !== from) return to === bounded ? undefined : 'not to the nearest bound';
  if (wanted === undefined) return 'metrics were missing';
  const sinceMillis = atMillis - 0.99 * rulesOf(autoscaler, to > from).windowMillis;
  const own = evaluations.filter((one) => one.term === term && isSameObject(one.autoscaler, autoscaler));
  if (to > from && to > wanted && autoscaler.spec.behavior === undefined) {
    // Kubernetes then follows the highest recent recommendation, which can be the first scale that a leader has read.
    const windowStartMillis = atMillis - 1.01 * rulesOf(autoscaler, false).windowMillis - periodMillis;
    const recent = own.filter((one) => one.atMillis >= windowStartMillis);
    const isRecommended = recent.some(
      (one) => Math.max(one.wanted ?? 0, one.scale?.spec.replicas ?? 0) >= to,
    );
    return isRecommended ? undefined : `from ${from} to ${to}, past all recent recommendations`;
  }
  // A shorter window in between has discarded older recommendations.
  const start = own.findLastIndex(
    (one) => one.atMillis < sinceMillis || !equalJson(one.autoscaler.spec.behavior, autoscaler.spec.behavior),
  );
  // The first scale that a new leader reads counts as a recommendation.
  const initial =
    start < 0 && sinceMillis < atMillis && own[0]!.wanted !== undefined
      ? own[0]!.scale!.spec.replicas
      : undefined;
  const passed = [initial, ...own.slice(start + 1).map((one) => one.wanted)].find(
    (count = to) => (to - count) * (to - from) > 0,
  );
  return passed === undefined ? undefined : `from ${from} to ${to}, past the recommendation of ${passed}`;
}
