/** Small scenarios for the real workload controllers. */
import { parseComponentScenario } from '../../../../sim/swarm/component/parse-scenario.ts';
import { runAnyScenario } from '../../../../sim/dispatch/scenario-run.ts';

const labels = { app: 'web' };
export const selector = { matchLabels: labels };
export const templateOf = (image: string) => ({
  metadata: { labels },
  spec: { containers: [{ name: 'main', image }] },
});

/** Returns the step that creates an object at the start. */
export function create(resource: string, name: string, fields = {}) {
  return { at: '0s', create: { resource, object: { metadata: { name }, ...fields } } };
}

export function createWorkload(resource: string, spec = {}, name = 'web', image = 'app:0') {
  return create(resource, name, { spec: { selector, template: templateOf(image), ...spec } });
}

/** Returns the step that changes the image of the workload `web`. */
export function setImage(at: string, resource: string, image: string) {
  return { at, patch: { resource, object: 'default/web', patch: { spec: { template: templateOf(image) } } } };
}

/** Runs a component, and returns the messages of its violations. */
export async function runComponent(component: string, ...timeline: object[]): Promise<string[]> {
  const settings = component === 'replicaset' ? { isLegacy: false, stepMillisMax: 10 } : { variant: 0 };
  const fields = { name: component, component, settings, timeline, duration: '60s' };
  const scenario = parseComponentScenario(JSON.stringify(fields), 'case.json')!;
  const { violations } = await runAnyScenario(scenario, { seed: 1 });
  return violations.map(({ message }) => message);
}
