/**
 * sim/checks/rules declares what the search requires. A rule cannot be declared without its sentence, from which
 * violations and the reference pages take their text.
 */

import { assert } from '../../../src/base/assert.ts';
import type { Violation } from '../../cluster/observations.ts';

export interface Rule {
  readonly name: string;
  /** One sentence that states the requirement. */
  readonly requires: `${string}.`;
}

/** A rule that runs in clusters, and in each component that has one of its actors. */
export interface SharedRule extends Rule {
  /** The actors: names of controllers, `kube-scheduler`, `kubelet` or `kube-proxy`. */
  readonly of: readonly string[];
}

/** The rules of all loaded modules by name, each with its section of the reference pages. */
export const declaredRules = new Map<string, Rule & { readonly section: string }>();

export function declareRule<R extends Rule>(section: string, rule: R): R {
  assert(!declaredRules.has(rule.name), `the rule ${rule.name} is declared twice`);
  declaredRules.set(rule.name, { ...rule, section });
  return rule;
}

/** Declares rules that a checker or a component evaluates itself. */
export function defineRules<N extends string>(section: string, sentences: Record<N, Rule['requires']>) {
  const entries = Object.entries<Rule['requires']>(sentences);
  return Object.fromEntries(
    entries.map(([name, requires]) => [name, declareRule(section, { name, requires })]),
  ) as Readonly<Record<N, Rule>>;
}

/** Adds the sentence of the violated rule, unless the violation has a more specific one. */
export function withRequirement(violation: Violation): Violation {
  const { requirement = declaredRules.get(violation.checker)?.requires } = violation;
  return requirement === undefined ? violation : { ...violation, requirement };
}
