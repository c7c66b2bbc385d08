import { isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import { dnsSubdomainProblems } from '../../api/validation/names.ts';
import type { Attributes } from '../authorization/authorizer.ts';

/** The audit levels, from least to most detailed. */
export const auditLevels = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;
export type AuditLevel = (typeof auditLevels)[number];

/** The stages at which events are recorded. ResponseStarted is for long-running requests. */
export const auditStages = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const;
export type AuditStage = (typeof auditStages)[number];

/** The policy's decision for one request. */
export interface AuditDecision {
  readonly level: AuditLevel;
  readonly omitStages: readonly AuditStage[];
  readonly omitManagedFields: boolean;
}

interface Rule extends AuditDecision {
  readonly users: readonly string[];
  readonly userGroups: readonly string[];
  readonly verbs: readonly string[];
  readonly namespaces: readonly string[];
  readonly nonResourceURLs: readonly string[];
  readonly resources: readonly {
    readonly group: string;
    readonly resources: readonly string[];
    readonly resourceNames: readonly string[];
  }[];
}

/**
 * An audit.k8s.io/v1 Policy. The first matching rule decides. A request that matches no rule is not audited.
 */
export class AuditPolicy {
  readonly #rules: readonly Rule[];

  /** Takes the parsed policy file. Throws an Error that describes the problem if it is invalid. */
  constructor(policy: unknown) {
    const { kind, apiVersion, rules, omitStages, omitManagedFields } = mapOf(policy);
    if (kind !== 'Policy' || apiVersion !== 'audit.k8s.io/v1') {
      throw new Error('expected kind Policy and apiVersion audit.k8s.io/v1');
    }
    if (listOf(rules).length === 0) throw new Error('the policy has no rules');
    const globalOmitStages = stagesOf(omitStages);
    this.#rules = listOf(rules).map((rule, index) => {
      const given = mapOf(rule);
      const texts = (name: string): readonly string[] => listOf(given[name]).map(textOf);
      const level = auditLevels.find((one) => one === given['level']);
      if (level === undefined)
        throw new Error(`invalid rules[${index}].level: expected one of ${auditLevels.join(', ')}`);
      const own = given['omitManagedFields'];
      return {
        level,
        omitStages: [...globalOmitStages, ...stagesOf(given['omitStages'])],
        omitManagedFields: typeof own === 'boolean' ? own : omitManagedFields === true,
        users: texts('users'),
        userGroups: texts('userGroups'),
        verbs: texts('verbs'),
        namespaces: texts('namespaces'),
        nonResourceURLs: texts('nonResourceURLs'),
        resources: listOf(given['resources'])
          .filter(isMap)
          .map(({ group, resources, resourceNames }) => ({
            group: textOf(group),
            resources: listOf(resources).map(textOf),
            resourceNames: listOf(resourceNames).map(textOf),
          })),
      };
    });
    for (const [index, rule] of this.#rules.entries()) {
      const problem = problemOf(rule);
      if (problem !== undefined) throw new Error(`invalid rules[${index}]: ${problem}`);
    }
  }

  decide(attributes: Attributes): AuditDecision | undefined {
    const rule = this.#rules.find((one) => ruleMatches(one, attributes));
    return rule === undefined || rule.level === 'None' ? undefined : rule;
  }
}

/** Returns why a rule would not match the requests that it names. kube-apiserver rejects the same rules. */
function problemOf({ nonResourceURLs, resources, namespaces }: Rule): string | undefined {
  if (nonResourceURLs.length > 0 && resources.length + namespaces.length > 0)
    return 'rules cannot apply to both regular resources and non-resource URLs';
  const url = nonResourceURLs.find((one) => !/^(\*|\/[^*]*\*?)$/.test(one));
  if (url !== undefined)
    return `the non-resource URL "${url}" must begin with "/", and may have "*" only at its end`;
  for (const { group, resources: names, resourceNames } of resources) {
    if (group !== '' && dnsSubdomainProblems(group).length > 0)
      return `"${group}" is not an API group: expected a name such as apps, without a version or a wildcard`;
    if (resourceNames.length > 0 && names.length === 0)
      return 'using resourceNames requires at least one resource';
  }
  return undefined;
}

function stagesOf(value: unknown): readonly AuditStage[] {
  return listOf(value).map((stage) => {
    const known = auditStages.find((one) => one === stage);
    if (known === undefined) throw new Error(`invalid omitStages: expected any of ${auditStages.join(', ')}`);
    return known;
  });
}

function ruleMatches(rule: Rule, attributes: Attributes): boolean {
  const { user, verb } = attributes;
  const isOneOf = (wanted: readonly string[], value: string): boolean =>
    wanted.length === 0 || wanted.includes(value);
  if (!isOneOf(rule.users, user.name) || !isOneOf(rule.verbs, verb)) return false;
  if (rule.userGroups.length > 0 && !rule.userGroups.some((group) => user.groups.includes(group)))
    return false;
  const { namespaces, resources, nonResourceURLs } = rule;
  if (namespaces.length + resources.length + nonResourceURLs.length === 0) return true;
  if (attributes.type === 'path') {
    return nonResourceURLs.some((pattern) =>
      pattern.endsWith('*') ? attributes.path.startsWith(pattern.slice(0, -1)) : pattern === attributes.path,
    );
  }
  const { group, resource, subresource, name, namespace } = attributes;
  if (nonResourceURLs.length > 0 || !isOneOf(namespaces, namespace)) return false;
  const full = subresource === '' ? resource : `${resource}/${subresource}`;
  const patterns = new Set([full, '*', `${resource}/*`, ...(subresource === '' ? [] : [`*/${subresource}`])]);
  return (
    resources.length === 0 ||
    resources.some(
      (one) =>
        one.group === group &&
        isOneOf(one.resourceNames, name) &&
        (one.resources.length === 0 || one.resources.some((pattern) => patterns.has(pattern))),
    )
  );
}
