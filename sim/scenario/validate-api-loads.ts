import { suggestion } from '../../src/base/nearest.ts';
import { validateLabels, type ScenarioScope } from '../cluster/input/scenario-scope.ts';
import type { Report } from '../cluster/input/schema.ts';
import type { RawApiLoad } from './actions/api-load.ts';
import type { RawScenario } from './raw-scenario.ts';

const loadBounds = ['api-latency', 'api-availability'] as const;

/** Validates what depends on the whole timeline: the names of `api-load` steps, and pods that later steps create. */
export function validateApiLoads(
  { cluster, timeline = [], expect }: RawScenario,
  scope: ScenarioScope,
  report: Report,
): void {
  const names: string[] = [];
  const bounded = new Set(loadBounds.flatMap((bound) => Object.keys(expect.bounds?.[bound] ?? {})));
  const hasOtherSteps = timeline.some((step) => !('api-load' in step));
  for (const [i, step] of timeline.entries()) {
    if (step['api-load'] === undefined) continue;
    const { name, list, 'per-pod': labels } = step['api-load'] as RawApiLoad;
    const path = ['timeline', i, 'api-load'];
    if (names.includes(name)) report(path, ` repeats the name ${name}; choose another`);
    names.push(name);
    const measuresOtherSteps = hasOtherSteps && bounded.has(name);
    if (list !== undefined && cluster['api-server'] === undefined && !measuresOtherSteps)
      scope.catalog.gaps.add({
        subject: `api-load ${name}: its lists cost the API server nothing`,
        remedy: 'set `api-server` in cluster',
      });
    const problem = labels && validateLabels({ labels }, scope);
    if (problem !== undefined) report([...path, 'per-pod'], `: ${problem}`);
  }
  for (const bound of loadBounds) {
    for (const name of Object.keys(expect.bounds?.[bound] ?? {})) {
      if (names.includes(name)) continue;
      report(
        ['expect', 'bounds', bound, name],
        ` measures nothing; add an \`api-load\` step with this name${suggestion(name, names)}`,
      );
    }
  }
}
