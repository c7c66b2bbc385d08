import type { PolicyRule } from '../../../api/types/rbac.ts';
import { ruleCovers } from './policy-rule.ts';

/** A rule expands to the product of its lists, so a few kilobytes of input could otherwise exhaust memory. */
const simpleRulesMax = 50_000;

/** Returns what `wanted` allows and `owned` does not, as rules for one resource or one path each. */
export function missingRules(
  owned: readonly PolicyRule[],
  wanted: readonly PolicyRule[],
): readonly PolicyRule[] {
  return uncovered(owned, uncovered(owned, wanted).flatMap(simpleRules));
}

/** Reports whether the expansion in `missingRules` would be too large. */
export function isTooWide(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): boolean {
  let count = 0;
  for (const rule of uncovered(owned, wanted)) {
    const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
    const targets = apiGroups.length * resources.length * Math.max(resourceNames.length, 1);
    count += verbs.length * (targets + nonResourceURLs.length);
  }
  return count > simpleRulesMax;
}

/** Returns the wanted rules that no single owned rule covers. */
function uncovered(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): readonly PolicyRule[] {
  return wanted.filter((one) => !owned.some((rule) => ruleCovers(rule, one)));
}

/** Merges rules that differ only in their verbs. */
export function compactRules(simple: readonly PolicyRule[]): readonly PolicyRule[] {
  const byTarget = new Map<string, PolicyRule & { readonly verbs: string[] }>();
  for (const rule of simple) {
    const { verbs, ...target } = rule;
    // Non-resource rules are not merged, as in kube-apiserver's message.
    const key = JSON.stringify(rule.nonResourceURLs === undefined ? target : rule);
    const same = byTarget.get(key);
    if (same === undefined) byTarget.set(key, { ...rule, verbs: [...verbs] });
    else same.verbs.push(...verbs);
  }
  return [...byTarget.values()];
}

/** Expands a rule into rules with one verb and either one resource (with at most one name) or one path. */
function simpleRules(rule: PolicyRule): PolicyRule[] {
  const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } = rule;
  const names = resourceNames.length === 0 ? [undefined] : resourceNames.map((name) => [name]);
  const targets: readonly Omit<PolicyRule, 'verbs'>[] = apiGroups.flatMap((group) =>
    resources.map((resource) => ({ apiGroups: [group], resources: [resource] })),
  );
  return [
    ...targets.flatMap((target) =>
      verbs.flatMap((verb) =>
        names.map((name) => ({
          verbs: [verb],
          ...target,
          ...(name !== undefined && { resourceNames: name }),
        })),
      ),
    ),
    ...nonResourceURLs.flatMap((path) => verbs.map((verb) => ({ verbs: [verb], nonResourceURLs: [path] }))),
  ];
}
