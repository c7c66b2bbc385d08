import { mapOf } from '../../api/formats/json.ts';
import {
  fieldRule,
  findingText,
  findUnsupported,
  hasFields,
  nestRules,
} from '../../api/support/field-rule.ts';
import { containerLists, podRules } from '../../api/support/pod-fields.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { RuntimeVersion } from '../runtime/runtime.ts';

const blockingRules = podRules.filter(({ blocksPod }) => blocksPod === true);
const otherRules = podRules.filter(({ blocksPod }) => blocksPod !== true);

const plainProcesses = "not applied, because this node's containers are plain processes";
/** These add privileges. The runtime rejects the settings that would confine a container. */
const security = nestRules(
  ['securityContext'],
  [
    fieldRule('privileged', plainProcesses, (isSet) => isSet === true),
    ...['runAsUser', 'runAsGroup'].map((path) => fieldRule(path, plainProcesses, (id) => id === 0)),
    ...['capabilities.add', 'supplementalGroups', 'fsGroup'].map((path) => fieldRule(path, plainProcesses)),
  ],
);
const limits = fieldRule(
  'resources.limits',
  'not fully enforced, because this node cannot use the cgroup controllers for both CPU and memory',
  (amounts) => 'cpu' in mapOf(amounts) || 'memory' in mapOf(amounts),
);

const unenforcedRules = {
  resources: [limits, ...nestRules(containerLists, [limits])],
  security: [
    ...security,
    ...nestRules(containerLists, security),
    fieldRule('dnsConfig', plainProcesses, hasFields),
    fieldRule('hostnameOverride', plainProcesses),
    fieldRule('setHostnameAsFQDN', plainProcesses, (isSet) => isSet === true),
  ],
};

const contexts = ['securityContext', ...containerLists.map((list) => `${list}.securityContext`)];
const seLinuxRules = nestRules(contexts, [
  fieldRule('seLinuxOptions', "ignored, because this node's runtime does not use SELinux", hasFields),
]);

const criRules = nestRules(containerLists, [
  fieldRule('lifecycle.stopSignal', "ignored, because this node's runtime uses the image's stop signal"),
]);

/**
 * Returns a message naming the unsupported fields without which the pod must not run, or undefined. Such a pod
 * waits with CreateContainerConfigError.
 */
export function checkUnsupportedFeatures({ spec }: Pod): string | undefined {
  return findUnsupported(blockingRules, spec).map(findingText).join('; ') || undefined;
}

/** Returns a message naming the pod's other fields that this node does not apply, or undefined. */
export function describeUnappliedFields(
  { spec }: Pod,
  isEmbedded: boolean,
  unenforced: RuntimeVersion['unenforced'] = [],
  features?: RuntimeVersion['features'],
): string | undefined {
  const rules = [
    ...otherRules,
    ...(features?.seLinux === true ? [] : seLinuxRules),
    ...unenforced.flatMap((part) => unenforcedRules[part]),
    ...(isEmbedded ? [] : criRules),
  ];
  return findUnsupported(rules, spec).map(findingText).join('; ') || undefined;
}
