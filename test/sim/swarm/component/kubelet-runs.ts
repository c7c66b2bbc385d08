/** Builds and runs small scenarios of the kubelet's components. */
import { parseComponentScenario } from '../../../../sim/swarm/component/parse-scenario.ts';
import { runAnyScenario } from '../../../../sim/dispatch/scenario-run.ts';

/** The settings of a container that ignores SIGTERM. */
export const stubborn = { env: [{ name: 'STOP_MILLIS', value: '3600000' }] };

export function createPod(at: string, name: string, spec = {}, container = {}) {
  const containers = [{ name: 'main', image: 'app:1', ...container }];
  const object = { metadata: { name }, spec: { nodeName: 'node', containers, ...spec } };
  return { at, create: { resource: 'pods', object } };
}

/** Returns the messages of the violations. Throws if a step had no effect. */
export async function runKubelet(timeline: readonly object[], component = 'kubelet'): Promise<string[]> {
  const text = JSON.stringify({ name: 'case', component, timeline, duration: '30s' });
  const report = await runAnyScenario(parseComponentScenario(text, 'case.json'), { seed: 1 });
  if (report.untested !== undefined) throw new Error(report.untested.join('; '));
  return report.violations.map(({ message }) => message);
}
