import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabels } from '../meta/label-selector.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { checkAffinity } from './affinity.ts';
import { checkContainers, checkEphemeralContainers, checkInitContainers } from './containers.ts';
import { checkDns, checkHostAliases } from './dns.ts';
import { checkEnvironmentFiles } from './environment.ts';
import { checkHostNetworkPorts } from './ports.ts';
import { checkPodResources, checkResources } from './resources.ts';
import {
  checkReadinessGates,
  checkSchedulingGates,
  checkSpreadConstraints,
  checkTolerations,
} from './scheduling.ts';
import { checkHostUsers, checkPodSecurityContext } from './security.ts';
import type { PodContext, SpecOwner } from './pod-context.ts';
import { checkResourceClaims, checkVolumes } from './volumes.ts';
import { checkHostProcess, checkOperatingSystem } from './windows.ts';

/**
 * This directory has the pod logic shared by Pods and all kinds with pod templates: defaults, validation,
 * warnings and update rules.
 *
 * Like all of src/api, it consists of functions over canonical JSON. The kinds themselves are defined in
 * kinds/.
 *
 * Invariants:
 * - Checks run in the same order as in kube-apiserver, because errors are listed in that order.
 * - Validating a valid pod builds no strings except the paths of list items, and matches no pattern twice
 *   against one name.
 */

const int32Max = 2 ** 31 - 1;

/** Validates the pod spec at `path` (core's `ValidatePodSpec`). */
export function checkPodSpec(spec: JsonMap, path: string, owner: SpecOwner, errors: FieldErrors): void {
  const podContext: PodContext = {
    volumes: checkVolumes(spec['volumes'], `${path}.volumes`, owner, errors),
    claims: checkResourceClaims(spec['resourceClaims'], `${path}.resourceClaims`, errors),
    graceSeconds: Number(spec['terminationGracePeriodSeconds']),
    restartPolicy: textOf(spec['restartPolicy']),
    hostUsers: spec['hostUsers'] !== false,
  };
  checkContainers(spec, path, podContext, errors);
  checkInitContainers(spec, path, podContext, errors);
  checkEphemeralContainers(spec, path, podContext, errors);
  checkEnvironmentFiles(spec, path, podContext, errors);
  checkPodResources(spec, `${path}.resources`, podContext.claims, errors);
  checkHostNetworkPorts(spec, path, owner, errors);
  errors.oneOf(`${path}.restartPolicy`, spec['restartPolicy'], restartPolicies);
  errors.oneOf(`${path}.dnsPolicy`, spec['dnsPolicy'], dnsPolicies);
  checkLabels(spec['nodeSelector'], `${path}.nodeSelector`, errors);
  checkPodSecurityContext(spec, `${path}.securityContext`, errors);
  checkAffinity(spec['affinity'], `${path}.affinity`, errors);
  checkDns(spec, `${path}.dnsConfig`, errors);
  checkReadinessGates(spec['readinessGates'], `${path}.readinessGates`, errors);
  checkSchedulingGates(spec['schedulingGates'], `${path}.schedulingGates`, errors);
  checkSpreadConstraints(spec['topologySpreadConstraints'], `${path}.topologySpreadConstraints`, errors);
  checkHostProcess(spec, path, errors);
  checkHostUsers(spec, path, errors);
  checkNames(spec, path, errors);
  checkTolerations(spec['tolerations'], `${path}.tolerations`, errors);
  checkHostAliases(spec['hostAliases'], `${path}.hostAliases`, errors);
  for (const field of ['priorityClassName', 'runtimeClassName']) {
    const name = spec[field];
    if (typeof name === 'string') errors.problems(`${path}.${field}`, name, dnsSubdomainProblems(name));
  }
  if (spec['preemptionPolicy'] !== undefined)
    errors.oneOf(`${path}.preemptionPolicy`, spec['preemptionPolicy'], preemptionPolicies);
  if (isMap(spec['overhead']))
    checkResources({ limits: spec['overhead'] }, `${path}.overhead`, new Set(), errors);
  checkOperatingSystem(spec, path, errors);
}

const restartPolicies = ['Always', 'OnFailure', 'Never'];
const dnsPolicies = ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None'];
const preemptionPolicies = ['PreemptLowerPriority', 'Never'];

function checkNames(spec: JsonMap, path: string, errors: FieldErrors): void {
  const { serviceAccountName, nodeName, activeDeadlineSeconds, hostname, hostnameOverride, subdomain } = spec;
  if (typeof serviceAccountName === 'string')
    errors.problems(
      `${path}.serviceAccountName`,
      serviceAccountName,
      dnsSubdomainProblems(serviceAccountName),
    );
  if (typeof nodeName === 'string')
    errors.problems(`${path}.nodeName`, nodeName, dnsSubdomainProblems(nodeName));
  if (typeof activeDeadlineSeconds === 'number') {
    if (activeDeadlineSeconds < 1 || activeDeadlineSeconds > int32Max)
      errors.invalid(
        `${path}.activeDeadlineSeconds`,
        `must be between 1 and ${int32Max}, inclusive`,
        activeDeadlineSeconds,
      );
  }
  if (typeof hostname === 'string') errors.problems(`${path}.hostname`, hostname, dnsLabelProblems(hostname));
  if (typeof subdomain === 'string')
    errors.problems(`${path}.subdomain`, subdomain, dnsLabelProblems(subdomain));
  if (typeof hostnameOverride === 'string') checkHostnameOverride(spec, hostnameOverride, path, errors);
}

const hostnameMaxLength = 64;

function checkHostnameOverride(spec: JsonMap, name: string, path: string, errors: FieldErrors): void {
  const field = `${path}.hostnameOverride`;
  if (spec['setHostnameAsFQDN'] === true)
    errors.forbidden(field, 'must not be specified when setHostnameAsFQDN is true');
  if (spec['hostNetwork'] === true) errors.forbidden(field, 'may not be specified when hostNetwork is true');
  errors.problems(field, name, dnsSubdomainProblems(name));
  if (name.length > hostnameMaxLength) errors.tooLong(field, hostnameMaxLength);
}
