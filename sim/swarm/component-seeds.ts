import { UserError } from '../../src/base/user-error.ts';
import type { Component } from './component/component.ts';
import { components } from './component/registry.ts';
import { scopeOf, type SwarmScope } from './scopes.ts';

/** Limits a swarm to one scope, and the component scope to a comma-separated list of names. */
export interface SwarmSelection {
  readonly scope?: SwarmScope | 'component';
  readonly component?: string;
  /** A scheduling policy leaves out the stores, and the components that have no use for it. */
  readonly policy?: string;
}

/** In a swarm of all scopes, the seeds from this one on run a component, so that a seed alone selects its run. */
export const firstComponentSeed = 1e12;

const schedulers = components.filter((one) => one.generatePolicy !== undefined);

/** Returns the components that take turns in the swarm. @throws UserError (exit code 2) for an unknown name */
export function selectComponents({
  scope = 'component',
  component,
  policy,
}: SwarmSelection): readonly Component[] {
  if (scope !== 'component') return [];
  if (component === undefined) return policy === undefined ? components : schedulers;
  const names = component.split(',');
  if (policy !== undefined) names.forEach(requireScheduler);
  return names.map(componentNamed);
}

/** @throws UserError (exit code 2) unless the component accepts a scheduling policy */
export function requireScheduler(name: string): void {
  if (schedulers.includes(componentNamed(name))) return;
  const names = schedulers.map((one) => one.name).join(' or ');
  throw new UserError(`a policy has no effect on the component ${name}: remove it, or run ${names}`, {
    exitCode: 2,
  });
}

/** Returns the scope of a seed that runs no component. */
export function scopeIn({ scope, policy }: SwarmSelection, seed: number): SwarmScope {
  if (scope !== undefined && scope !== 'component') return scope;
  return policy === undefined ? scopeOf(seed) : 'cluster';
}

export function componentNamed(name: string): Component {
  const found = components.find((one) => one.name === name);
  if (found !== undefined) return found;
  const names = components.map((one) => one.name).join(', ');
  throw new UserError(`invalid --component ${JSON.stringify(name)}: expected one of ${names}`, {
    exitCode: 2,
  });
}

/** Returns the component that a seed runs, or undefined for a store or a cluster. */
export function componentOf(selection: SwarmSelection, seed: number): Component | undefined {
  if (selection.scope === undefined && seed < firstComponentSeed) return undefined;
  const selected = selectComponents(selection);
  return selected[seed % selected.length];
}
