import { dictionary } from '../../base/dictionary.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { fractionWarnings } from '../validation/resource-names.ts';
import { claimWarnings } from '../storage/claim-spec.ts';
import { appArmorPrefix, seccompContainerPrefix, seccompPodAnnotation } from './annotations.ts';
import { eachAt } from './each.ts';
import { overlapWarnings, warningsMax } from './overlapping-paths.ts';

/**
 * Returns warnings for settings that are valid but probably unintended (pkg/api/pod `GetWarningsForPod`).
 * `path` is the path of a template, or '' for a pod.
 */
export function podWarnings(pod: JsonMap, path: string): string[] {
  const warnings: string[] = [];
  const at = path === '' ? '' : `${path}.`;
  const spec = mapOf(pod['spec']);
  const annotations = mapOf(mapOf(pod['metadata'])['annotations']);
  warnOfNodeLabels(spec, `${at}spec`, warnings);
  for (const [key, message] of deprecatedAnnotations)
    if (annotations[key] !== undefined) warnings.push(`${at}metadata.annotations[${key}]: ${message}`);
  warnOfVolumes(spec, `${at}spec.volumes`, warnings);
  warnings.push(...overlapWarnings(spec['volumes']));
  warnOfDuplicates(spec['hostAliases'], `${at}spec.hostAliases`, 'ip', warnings);
  warnOfDuplicates(spec['imagePullSecrets'], `${at}spec.imagePullSecrets`, 'name', warnings);
  eachAt(spec['imagePullSecrets'], `${at}spec.imagePullSecrets`, ({ name }, field) => {
    if (textOf(name) === '') warnings.push(`${field}.name: invalid empty name ""`);
  });
  warnings.push(...fractionWarnings(mapOf(spec['overhead']), `${at}spec.overhead`));
  const context = mapOf(spec['securityContext']);
  const seccomp = 'non-functional in v1.27+; use the "seccompProfile" field instead';
  if (context['seccompProfile'] === undefined && annotations[seccompPodAnnotation] !== undefined)
    warnings.push(`${at}metadata.annotations[${seccompPodAnnotation}]: ${seccomp}`);
  eachContainer(spec, `${at}spec`, (container, field) => {
    const own = mapOf(container['securityContext']);
    const name = textOf(container['name']);
    if (own['seccompProfile'] === undefined && annotations[seccompContainerPrefix + name] !== undefined)
      warnings.push(`${at}metadata.annotations[${seccompContainerPrefix}${name}]: ${seccomp}`);
    const hasProfile = (own['appArmorProfile'] ?? context['appArmorProfile']) !== undefined;
    if (path !== '' && !hasProfile && annotations[appArmorPrefix + name] !== undefined) {
      const message = 'deprecated since v1.30; use the "appArmorProfile" field instead';
      warnings.push(`${at}metadata.annotations[${appArmorPrefix}${name}]: ${message}`);
    }
    const resources = mapOf(container['resources']);
    warnings.push(...fractionWarnings(mapOf(resources['limits']), `${field}.resources.limits`));
    warnings.push(...fractionWarnings(mapOf(resources['requests']), `${field}.resources.requests`));
    warnOfHiddenVariables(container['env'], `${field}.env`, warnings);
  });
  warnOfPorts(spec, `${at}spec`, warnings);
  if (Number(spec['terminationGracePeriodSeconds']) < 0)
    warnings.push(
      `${at}spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1`,
    );
  warnOfSelectors(mapOf(spec['affinity']), `${at}spec.affinity`, warnings);
  return warnings;
}

const deprecatedAnnotations = [
  [
    'scheduler.alpha.kubernetes.io/critical-pod',
    'non-functional in v1.16+; use the "priorityClassName" field instead',
  ],
  ['security.alpha.kubernetes.io/sysctls', 'non-functional in v1.11+; use the "sysctls" field instead'],
  [
    'security.alpha.kubernetes.io/unsafe-sysctls',
    'non-functional in v1.11+; use the "sysctls" field instead',
  ],
] as const;

/** Deprecated node labels, with the warning for each. */
export const deprecatedNodeLabels = dictionary<string>({
  'beta.kubernetes.io/arch': 'deprecated since v1.14; use "kubernetes.io/arch" instead',
  'beta.kubernetes.io/os': 'deprecated since v1.14; use "kubernetes.io/os" instead',
  'failure-domain.beta.kubernetes.io/region':
    'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  'failure-domain.beta.kubernetes.io/zone':
    'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  'beta.kubernetes.io/instance-type':
    'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
});

function warnOfNodeLabels(spec: JsonMap, path: string, warnings: string[]): void {
  for (const key in mapOf(spec['nodeSelector']))
    if (deprecatedNodeLabels[key] !== undefined)
      warnings.push(`${path}.nodeSelector[${key}]: ${deprecatedNodeLabels[key]}`);
  const affinity = mapOf(mapOf(spec['affinity'])['nodeAffinity']);
  const ofTerm = (term: JsonMap, field: string): void =>
    eachAt(term['matchExpressions'], `${field}.matchExpressions`, ({ key }, at) => {
      const message = deprecatedNodeLabels[textOf(key)];
      if (message !== undefined) warnings.push(`${at}.key: ${textOf(key)} is ${message}`);
    });
  const required = 'requiredDuringSchedulingIgnoredDuringExecution';
  const preferred = 'preferredDuringSchedulingIgnoredDuringExecution';
  const field = `${path}.affinity.nodeAffinity`;
  eachAt(mapOf(affinity[required])['nodeSelectorTerms'], `${field}.${required}.nodeSelectorTerms`, ofTerm);
  eachAt(affinity[preferred], `${field}.${preferred}`, ({ preference }, at) =>
    ofTerm(mapOf(preference), `${at}.preference`),
  );
  eachAt(spec['topologySpreadConstraints'], `${path}.topologySpreadConstraints`, (constraint, at) => {
    const key = textOf(constraint['topologyKey']);
    if (deprecatedNodeLabels[key] !== undefined)
      warnings.push(`${at}.topologyKey: ${key} is ${deprecatedNodeLabels[key]}`);
    if (!isMap(constraint['labelSelector'])) warnings.push(`${at}.labelSelector: ${matchesNothing}`);
  });
}

const matchesNothing = 'a null labelSelector results in matching no pod';

function warnOfSelectors(affinity: JsonMap, path: string, warnings: string[]): void {
  for (const kind of ['podAffinity', 'podAntiAffinity']) {
    const terms = mapOf(affinity[kind]);
    const required = 'requiredDuringSchedulingIgnoredDuringExecution';
    const preferred = 'preferredDuringSchedulingIgnoredDuringExecution';
    eachAt(terms[required], `${path}.${kind}.${required}`, (term, field) => {
      if (!isMap(term['labelSelector'])) warnings.push(`${field}.labelSelector: ${matchesNothing}`);
    });
    eachAt(terms[preferred], `${path}.${kind}.${preferred}`, ({ podAffinityTerm }, field) => {
      if (!isMap(mapOf(podAffinityTerm)['labelSelector']))
        warnings.push(`${field}.podAffinityTerm.labelSelector: ${matchesNothing}`);
    });
  }
}

/** Deprecated volume sources, with the warning for each. */
export const deprecatedVolumeSources: Readonly<Record<string, string>> = {
  photonPersistentDisk: 'deprecated in v1.11, non-functional in v1.16+',
  gitRepo: 'deprecated in v1.11, and disabled by default in v1.33+',
  scaleIO: 'deprecated in v1.16, non-functional in v1.22+',
  flocker: 'deprecated in v1.22, non-functional in v1.25+',
  storageos: 'deprecated in v1.22, non-functional in v1.25+',
  quobyte: 'deprecated in v1.22, non-functional in v1.25+',
  glusterfs: 'deprecated in v1.25, non-functional in v1.26+',
  cephfs: 'deprecated in v1.28, non-functional in v1.31+',
  rbd: 'deprecated in v1.28, non-functional in v1.31+',
};

function warnOfVolumes(spec: JsonMap, path: string, warnings: string[]): void {
  eachAt(spec['volumes'], path, (volume, field) => {
    for (const source in volume) {
      const message = deprecatedVolumeSources[source];
      const shown = source === 'storageos' ? 'storageOS' : source;
      if (message !== undefined) warnings.push(`${field}.${shown}: ${message}`);
    }
    const template = mapOf(volume['ephemeral'])['volumeClaimTemplate'];
    if (isMap(template))
      warnings.push(...claimWarnings(mapOf(template['spec']), `${field}.ephemeral.volumeClaimTemplate.spec`));
  });
}

function warnOfDuplicates(list: unknown, path: string, key: string, warnings: string[]): void {
  const items = listOf(list);
  if (items.length < 2) return;
  const seen = new Set<string>();
  eachAt(items, path, (item, field) => {
    const value = textOf(item[key]);
    if (seen.has(value)) warnings.push(`${field}.${key}: duplicate ${key} ${JSON.stringify(value)}`);
    seen.add(value);
  });
}

/** Warns if a variable hides an earlier definition without referring to it. */
function warnOfHiddenVariables(variables: unknown, path: string, warnings: string[]): void {
  if (listOf(variables).length < 2) return;
  const names = new Set<string>();
  eachAt(variables, path, ({ name, value, valueFrom }, field) => {
    const key = textOf(name);
    const reference = `$(${key})`;
    const text = textOf(value);
    const buildsOn = valueFrom === undefined && text !== reference && text.includes(reference);
    if (names.has(key) && !buildsOn)
      warnings.push(
        `${field}: hides previous definition of ${JSON.stringify(key)}, which may be dropped when using apply`,
      );
    names.add(key);
  });
}

interface SeenPort {
  readonly field: string;
  readonly hostIP: string;
  readonly hostPort: number;
}

function warnOfPorts(spec: JsonMap, path: string, warnings: string[]): void {
  const seen = new Map<string, SeenPort[]>();
  const names = new Map<string, string>();
  const sameNames: string[] = [];
  eachContainer(spec, path, (container, at) =>
    eachAt(container['ports'], `${at}.ports`, (port, field) => {
      if (warnings.length + sameNames.length >= warningsMax) return;
      const hostIP = textOf(port['hostIP']);
      const hostPort = Number(port['hostPort'] ?? 0);
      const portKey = `${String(port['containerPort'])}/${textOf(port['protocol'])}`;
      if (hostIP !== '' && hostPort === 0)
        warnings.push(`${field}: hostIP set without hostPort: ${goPort(port)}`);
      const others = seen.get(portKey) ?? [];
      for (const other of others) {
        const how =
          hostIP === other.hostIP && hostPort === other.hostPort
            ? 'duplicate'
            : hostPort === 0 || other.hostPort === 0
              ? 'overlapping'
              : hostPort === other.hostPort && (hostIP === '') !== (other.hostIP === '')
                ? 'dangerously ambiguous'
                : undefined;
        if (how !== undefined) warnings.push(`${field}: ${how} port definition with ${other.field}`);
      }
      if (others.length < warningsMax) seen.set(portKey, [...others, { field, hostIP, hostPort }]);
      const name = textOf(port['name']);
      const first = names.get(name);
      if (name === '') return;
      if (first === undefined) names.set(name, field);
      else
        sameNames.push(
          `${field}: duplicate port name ${JSON.stringify(name)} with ${first}, services and probes that select ports by name will use ${first}`,
        );
    }),
  );
  warnings.push(...sameNames);
}

/** Formats a port as Go prints the struct. */
function goPort(port: JsonMap): string {
  const { name, hostPort = 0, containerPort, protocol, hostIP } = port;
  return `{Name:${textOf(name)} HostPort:${String(hostPort)} ContainerPort:${String(containerPort)} Protocol:${textOf(protocol)} HostIP:${textOf(hostIP)}}`;
}

function eachContainer(
  spec: JsonMap,
  path: string,
  visit: (container: JsonMap, field: string) => void,
): void {
  for (const list of ['initContainers', 'containers', 'ephemeralContainers'])
    eachAt(spec[list], `${path}.${list}`, visit);
}
