import type { PolicyRule } from '../../../api/types/rbac.ts';
import { ruleCovers } from './policy-rule.ts';

/** A rule stands for the product of its lists: a few kilobytes make more pieces than there is memory for. */
const simpleRulesMax = 50_000;

/** What `wanted` allows and `owned` does not, in rules of one resource, or one path, each. */
export function missingRules(
  owned: readonly PolicyRule[],
  wanted: readonly PolicyRule[],
): readonly PolicyRule[] {
  return uncovered(owned, uncovered(owned, wanted).flatMap(simpleRules));
}

/** Whether `missingRules` must not be asked. */
export function isTooWide(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): boolean {
  let count = 0;
  for (const rule of uncovered(owned, wanted)) {
    const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
    const things = apiGroups.length * resources.length * Math.max(resourceNames.length, 1);
    count += verbs.length * (things + nonResourceURLs.length);
  }
  return count > simpleRulesMax;
}

/** Those that no single rule covers. */
function uncovered(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): readonly PolicyRule[] {
  return wanted.filter((one) => !owned.some((rule) => ruleCovers(rule, one)));
}

/** Rules that differ by their verbs only, as one. */
export function compactRules(simple: readonly PolicyRule[]): readonly PolicyRule[] {
  const byThing = new Map<string, PolicyRule & { readonly verbs: string[] }>();
  for (const rule of simple) {
    const { verbs, ...thing } = rule;
    // Paths stay apart, as the real server shows them.
    const key = JSON.stringify(rule.nonResourceURLs === undefined ? thing : rule);
    const same = byThing.get(key);
    if (same === undefined) byThing.set(key, { ...rule, verbs: [...verbs] });
    else same.verbs.push(...verbs);
  }
  return [...byThing.values()];
}

/** One verb on one resource, of one name at most, or on one path. */
function simpleRules(rule: PolicyRule): PolicyRule[] {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  const names = resourceNames.length === 0 ? [undefined] : resourceNames.map((name) => [name]);
  const things: readonly Omit<PolicyRule, 'verbs'>[] = apiGroups.flatMap((group) =>
    resources.map((resource) => ({ apiGroups: [group], resources: [resource] })),
  );
  return [
    ...things.flatMap((thing) =>
      verbs.flatMap((verb) =>
        names.map((name) => ({
          verbs: [verb],
          ...thing,
          ...(name !== undefined && { resourceNames: name }),
        })),
      ),
    ),
    ...nonResourceURLs.flatMap((path) => verbs.map((verb) => ({ verbs: [verb], nonResourceURLs: [path] }))),
  ];
}
