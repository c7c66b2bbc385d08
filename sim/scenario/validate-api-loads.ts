import { groupOf, limitsOf } from '../checks/metrics/bounds.ts';
import { subjectOf } from '../checks/metrics/metric.ts';
import { suggestion } from '../../src/base/nearest.ts';
import { validateLabels, type ScenarioScope } from '../cluster/input/scenario-scope.ts';
import type { Report } from '../cluster/input/schema.ts';
import type { RawApiLoad } from './actions/api-load.ts';
import type { RawScenario } from './raw-scenario.ts';

/** Validates what depends on the whole timeline: the names of `api-load` steps, and pods that later steps create. */
export function validateApiLoads(
  { cluster, timeline = [], expect }: RawScenario,
  scope: ScenarioScope,
  report: Report,
): void {
  const names: string[] = [];
  const limits = limitsOf(expect.bounds ?? {}).filter(({ metric }) => groupOf(metric) === 'api-load');
  const hasOtherSteps = timeline.some((step) => !('api-load' in step));
  for (const [i, step] of timeline.entries()) {
    if (step['api-load'] === undefined) continue;
    const { name, list, 'per-pod': labels } = step['api-load'] as RawApiLoad;
    const path = ['timeline', i, 'api-load'];
    if (names.includes(name)) report(path, ` repeats the name ${name}; choose another`);
    names.push(name);
    const measuresOtherSteps =
      hasOtherSteps && limits.some(({ metric }) => (subjectOf(metric) ?? name) === name);
    if (list !== undefined && cluster['api-server'] === undefined && !measuresOtherSteps)
      scope.catalog.gaps.add({
        subject: `api-load ${name}: its lists cost the API server nothing`,
        remedy: 'set `api-server` in cluster',
      });
    const problem = labels && validateLabels({ labels }, scope);
    if (problem !== undefined) report([...path, 'per-pod'], `: ${problem}`);
  }
  for (const { name, metric } of limits) {
    const step = subjectOf(metric);
    if (step === undefined ? names.length > 0 : names.includes(step)) continue;
    report(
      ['expect', 'bounds', name, ...(metric === name ? [] : [step!])],
      ` measures nothing; add an \`api-load\` step${step === undefined ? '' : ` with this name${suggestion(step, names)}`}`,
    );
  }
}
