/** Builds and runs the small component scenarios of scheduling.ts. */
import { vi } from 'vitest';

import { parseComponentScenario } from '../../../../sim/swarm/component/parse-scenario.ts';
import { runAnyScenario } from '../../../../sim/dispatch/scenario-run.ts';

/** Runs a component with the spies that are installed, which it then removes, and returns the violations. */
export async function violationsOf(scenario: object, ...spies: readonly { mockRestore(): void }[]) {
  try {
    const text = JSON.stringify({ name: 'case', duration: '20s', ...scenario });
    const { violations } = await runAnyScenario(parseComponentScenario(text, 'case.json'), { seed: 1 });
    return violations.map(({ message }) => message);
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

/** Replaces a method. `replacement` receives the original, bound to its object, and then the arguments. */
export function tamper(target: object, method: string, replacement) {
  const original = target[method];
  return vi.spyOn(target, method).mockImplementation(function (...args) {
    return replacement(original.bind(this), ...args);
  });
}

export const create = (seconds: number, resource: string, object: object) => ({
  at: `${seconds}s`,
  create: { resource, object },
});

export const patch = (seconds: number, resource: string, object: string, change: object) => ({
  at: `${seconds}s`,
  patch: { resource, object, patch: change },
});

export const remove = (seconds: number, resource: string, object: string) => ({
  at: `${seconds}s`,
  delete: { resource, object, gracePeriodSeconds: 0 },
});

/** Lets the matching calls fail. */
export const fail = (seconds: number, duration: string, filter: object) => ({
  at: `${seconds}s`,
  fault: { effect: 'fail', for: duration, ...filter },
});

export const node = (name: string, cpu = 2, spec = {}) => ({
  metadata: { name, labels: { 'kubernetes.io/hostname': name, zone: name } },
  spec,
  status: {
    allocatable: { cpu: `${cpu}`, memory: '2Gi', pods: '20' },
    conditions: [{ type: 'Ready', status: 'True' }],
  },
});

/** Returns a pod that requests one CPU. */
export const pod = (name: string, spec = {}, metadata = {}) => ({
  metadata: { name, ...metadata },
  spec: { containers: [{ name: 'main', image: 'app', resources: { requests: { cpu: '1' } } }], ...spec },
});
