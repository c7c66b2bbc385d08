import { invalid } from '../../api/meta/errors.ts';
import { equalJson, isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import {
  enforceLabel,
  requestedPolicyText,
  isStricter,
  privilegedPolicy,
  policyOf,
  policyProblems,
  standardText,
  violationsOf,
  violationsText,
} from '../../api/pod-security/policy.ts';
import type { Policy, Standard } from '../../api/pod-security/policy.ts';
import { podToCheck, type CheckedPod } from '../../api/pod-security/violations.ts';
import { podOrTemplateOf, templatePath } from '../../api/pods/template-path.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { defineLimit } from '../../base/limits.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { namespaces } from './cached-objects.ts';
import { isAbout, forbiddenRequest } from './requests.ts';
import { defaultsToBaseline, type PodSecurityOptions } from './pod-security-options.ts';

const pods = { group: '', version: 'v1', resource: 'pods' } as const;

/** The pod subresources that cannot change a pod's privileges. */
const ignoredSubresources: ReadonlySet<string> = new Set([
  'exec',
  'attach',
  'binding',
  'eviction',
  'log',
  'portforward',
  'proxy',
  'status',
]);

/** The maximum number of existing pods that are checked when a namespace's enforce level changes. */
const podsCheckedMax = defineLimit('apiserver.security-checked-pods', 3_000, [1, 4]);

const byDefault: PodSecurityOptions = {
  defaults: privilegedPolicy,
  exemptions: { usernames: [], runtimeClasses: [], namespaces: [] },
};

/** Enforces, audits or warns about the Pod Security Standard that the namespace's labels select. */
export function podSecurity({
  objects,
  podSecurity: options,
  enforcesBaseline = false,
}: AdmissionContext): AdmissionPlugin {
  const { defaults, exemptions } = options ?? byDefault;
  const isExemptPod = (pod: CheckedPod): boolean =>
    exemptions.runtimeClasses.includes(textOf(pod.spec['runtimeClassName']));
  return {
    handles: ({ operation, resource, subresource }) =>
      (operation === 'CREATE' || operation === 'UPDATE') &&
      (resource.group === '' && resource.resource === 'pods'
        ? !ignoredSubresources.has(subresource)
        : subresource === '' && (templatePath(resource) !== undefined || isNamespaces(resource))),
    async validate(request) {
      const object = request.object as unknown as JsonMap;
      if (isAbout(request, '', 'namespaces')) return checkNamespace(request, object);
      if (exemptions.namespaces.includes(request.namespace ?? '')) return;
      if (exemptions.usernames.includes(request.user.name)) return;
      const namespace = await objects.find(namespaces, undefined, request.namespace ?? '');
      const unlabelled = { metadata: { name: request.namespace } } as ApiObject;
      const { enforce, audit, warn } = policyIn(namespace ?? unlabelled);
      const isPod = templatePath(request.resource) === undefined;
      const isWatched = warn.level !== 'privileged' || audit.level !== 'privileged';
      if (!isWatched && (!isPod || enforce.level === 'privileged')) return;
      if (isPod && request.old !== undefined && !isSignificant(object, request.old as unknown as JsonMap))
        return;
      const pod = podToCheck(podOrTemplateOf(request.resource, object));
      if (isExemptPod(pod)) return;
      const noted = describeViolations(audit, pod);
      if (noted !== undefined) request.annotate('pod-security.kubernetes.io/audit-violations', noted);
      const violations = violationsOf(enforce, pod);
      const remedy = enforcesBaseline && violations.length > 0 ? `. ${remedyFor(request, enforce, pod)}` : '';
      if (isPod && violations.length > 0)
        throw forbiddenRequest(
          request,
          `violates PodSecurity "${standardText(enforce)}": ${violationsText(violations)}${remedy}`,
        );
      const warning = describeViolations(warn, pod);
      if (warning !== undefined) request.warn(warning + remedy);
    },
  };

  function policyIn(namespace: ApiObject): Policy {
    const isBaseline = enforcesBaseline && defaultsToBaseline(namespace, options);
    return policyOf({ ...labelsOf(namespace), ...(isBaseline && { [enforceLabel]: 'baseline' }) }, defaults);
  }

  async function checkNamespace(request: AdmissionRequest, object: JsonMap): Promise<void> {
    const labels = labelsOf(object as unknown as ApiObject);
    const before = labelsOf(request.old);
    const problems = policyProblems(labels);
    if (problems.length > 0 && !equalJson(problems, policyProblems(before)))
      throw invalid(request.resource, request.name, problems);
    if (exemptions.namespaces.includes(request.name)) {
      const requested = requestedPolicyText(labels);
      if (requested !== '' && requested !== requestedPolicyText(before))
        request.warn(
          `namespace ${JSON.stringify(request.name)} is exempt from Pod Security, and the policy (${requested}) will be ignored`,
        );
      return;
    }
    if (request.operation === 'CREATE') return;
    const [enforce, oldEnforce] = [
      policyIn(object as unknown as ApiObject).enforce,
      policyIn(request.old!).enforce,
    ];
    const isLaxer = enforce.version === oldEnforce.version && !isStricter(enforce.level, oldEnforce.level);
    if (equalJson(enforce, oldEnforce) || enforce.level === 'privileged' || isLaxer) return;
    for (const warning of await warningsOf(request.name, enforce)) request.warn(warning);
  }

  /** Returns warnings about the existing pods that violate the new enforce level. */
  async function warningsOf(namespace: string, enforce: Standard): Promise<readonly string[]> {
    const all = await objects.list(pods, namespace);
    const checked = all.slice(0, podsCheckedMax.value);
    const names = new Map<string, string[]>();
    for (const pod of checked) {
      const checkedPod = podToCheck(pod as unknown as JsonMap);
      const violations = isExemptPod(checkedPod) ? [] : violationsOf(enforce, checkedPod);
      if (violations.length === 0) continue;
      const reasons = violations.map(({ reason }) => reason).join(', ');
      names.getOrInsert(reasons, []).push(pod.metadata.name);
    }
    const warnings: string[] = [];
    if (checked.length < all.length) {
      const part = `the first ${checked.length} of ${all.length} existing pods`;
      warnings.push(`new PodSecurity enforce level only checked against ${part}`);
    }
    if (names.size === 0) return warnings;
    const level = `the new PodSecurity enforce level "${standardText(enforce)}"`;
    warnings.push(`existing pods in namespace "${namespace}" violate ${level}`);
    const each = [...names].map(([reasons, [first, ...others]]) => {
      const more =
        others.length === 0 ? '' : ` (and ${others.length} other pod${others.length === 1 ? '' : 's'})`;
      return `${first!}${more}: ${reasons}`;
    });
    return [...warnings, ...each.toSorted()];
  }
}

/** Names the strictest label that admits a pod which `enforce` rejects. */
function remedyFor({ namespace }: AdmissionRequest, enforce: Standard, pod: CheckedPod): string {
  const isBaseline = violationsOf({ ...enforce, level: 'baseline' }, pod).length === 0;
  const label = `${enforceLabel}=${isBaseline ? 'baseline' : 'privileged'}`;
  const risk = isBaseline ? '' : ", which gives the namespace's users control of the nodes";
  return `An administrator can allow the pod with \`kubectl label --overwrite namespace ${namespace!} ${label}\`${risk}`;
}

/** Describes a pod's violations of an audit or warn standard. */
function describeViolations(standard: Standard, pod: CheckedPod): string | undefined {
  const violations = violationsOf(standard, pod);
  if (violations.length === 0) return undefined;
  return `would violate PodSecurity "${standardText(standard)}": ${violationsText(violations)}`;
}

function isNamespaces({ group, resource }: AdmissionRequest['resource']): boolean {
  return group === '' && resource === 'namespaces';
}

function labelsOf(object: ApiObject | undefined): JsonMap {
  return object?.metadata.labels ?? {};
}

/**
 * Reports whether containers or their images changed. The other fields that the standards check are
 * immutable.
 */
function isSignificant(pod: JsonMap, old: JsonMap): boolean {
  const imagesOf = (one: JsonMap): unknown =>
    ['containers', 'initContainers', 'ephemeralContainers'].map((list) =>
      listOf(mapOf(one['spec'])[list])
        .filter(isMap)
        .map(({ name, image }) => [textOf(name), textOf(image)]),
    );
  return !equalJson(imagesOf(pod), imagesOf(old));
}
