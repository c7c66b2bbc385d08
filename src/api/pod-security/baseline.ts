import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { hostImage } from '../pods/host-image.ts';
import type { CheckedPod, SecurityCheck, Violation } from './violations.ts';
import {
  containersOf,
  formatNames,
  namesOf,
  plural,
  quoted,
  securityOf,
  settersText,
  sortedSet,
} from './violations.ts';

const defaultCapabilities: ReadonlySet<unknown> = new Set([
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
]);

/** The safe sysctls, each with the Kubernetes minor version that added it. */
export const safeSysctls: readonly (readonly [name: string, since: number])[] = [
  ['kernel.shm_rmid_forced', 0],
  ['net.ipv4.ip_local_port_range', 0],
  ['net.ipv4.tcp_syncookies', 0],
  ['net.ipv4.ping_group_range', 0],
  ['net.ipv4.ip_unprivileged_port_start', 0],
  ['net.ipv4.ip_local_reserved_ports', 27],
  ['net.ipv4.tcp_keepalive_time', 29],
  ['net.ipv4.tcp_fin_timeout', 29],
  ['net.ipv4.tcp_keepalive_intvl', 29],
  ['net.ipv4.tcp_keepalive_probes', 29],
  ['net.ipv4.tcp_rmem', 32],
  ['net.ipv4.tcp_wmem', 32],
];

const seLinuxTypes: readonly (readonly [name: string, since: number])[] = [
  ['', 0],
  ['container_t', 0],
  ['container_init_t', 0],
  ['container_kvm_t', 0],
  ['container_engine_t', 31],
];

const appArmorAnnotation = 'container.apparmor.security.beta.kubernetes.io/';

/** The checks of the baseline level, in the order in which kube-apiserver reports violations. */
export const baselineChecks: readonly SecurityCheck[] = [
  { since: 0, check: appArmorProfile },
  {
    since: 0,
    isBaselineOnly: true,
    check(pod) {
      const added = (container: JsonMap): readonly string[] =>
        listOf(mapOf(securityOf(container, 'capabilities'))['add'])
          .map(textOf)
          .filter((name) => !defaultCapabilities.has(name));
      const bad = containersOf(pod).filter((container) => added(container).length > 0);
      if (bad.length === 0) return undefined;
      const capabilities = quoted(sortedSet(bad.flatMap(added)));
      const detail = `${formatNames('container', namesOf(bad))} must not include ${capabilities} in securityContext.capabilities.add`;
      return { reason: 'non-default capabilities', detail };
    },
  },
  {
    since: 0,
    check({ spec }) {
      const shared = ['hostNetwork', 'hostPID', 'hostIPC'].filter((field) => spec[field] === true);
      if (shared.length === 0) return undefined;
      return { reason: 'host namespaces', detail: shared.map((field) => `${field}=true`).join(', ') };
    },
  },
  {
    since: 0,
    isBaselineOnly: true,
    check({ spec }) {
      const bad = listOf(spec['volumes'])
        .map(mapOf)
        .filter(({ hostPath }) => isMap(hostPath));
      return bad.length === 0
        ? undefined
        : { reason: 'hostPath volumes', detail: formatNames('volume', namesOf(bad)) };
    },
  },
  {
    since: 0,
    check(pod) {
      const portsOf = (container: JsonMap): readonly string[] =>
        listOf(container['ports'])
          .map((port) => Number(mapOf(port)['hostPort'] ?? 0))
          .filter((port) => port !== 0)
          .map(String);
      const bad = containersOf(pod).filter((container) => portsOf(container).length > 0);
      if (bad.length === 0) return undefined;
      const ports = sortedSet(bad.flatMap(portsOf));
      const uses = bad.length === 1 ? 'uses' : 'use';
      const detail = `${formatNames('container', namesOf(bad))} ${uses} ${plural('hostPort', ports.length)} ${ports.join(', ')}`;
      return { reason: 'hostPort', detail };
    },
  },
  { since: 34, check: hostsOfHandlers },
  {
    since: 0,
    check(pod) {
      const bad = containersOf(pod).filter((container) => securityOf(container, 'privileged') === true);
      if (bad.length === 0) return undefined;
      const detail = `${formatNames('container', namesOf(bad))} must not set securityContext.privileged=true`;
      return { reason: 'privileged', detail };
    },
  },
  {
    since: 0,
    check(pod, minor, isRestricted) {
      // A pod in its own user namespace may unmask /proc, except at the restricted level.
      if (minor >= 35 && !isRestricted && pod.spec['hostUsers'] === false) return undefined;
      const mountOf = (container: JsonMap): string => textOf(securityOf(container, 'procMount')) || 'Default';
      const bad = containersOf(pod).filter((container) => mountOf(container) !== 'Default');
      if (bad.length === 0) return undefined;
      const types = quoted(sortedSet(bad.map(mountOf)));
      const detail = `${formatNames('container', namesOf(bad))} must not set securityContext.procMount to ${types}`;
      return { reason: 'procMount', detail };
    },
  },
  { since: 0, check: seLinuxOptions },
  {
    since: 19,
    isBaselineOnly: true,
    check(pod) {
      const typeOf = (holder: JsonMap): string => textOf(mapOf(securityOf(holder, 'seccompProfile'))['type']);
      const isBad = (holder: JsonMap): boolean => typeOf(holder) === 'Unconfined';
      const bad = containersOf(pod).filter(isBad);
      if (bad.length === 0 && !isBad(pod.spec)) return undefined;
      const subjects = settersText(isBad(pod.spec), bad);
      const detail = `${subjects} must not set securityContext.seccompProfile.type to "Unconfined"`;
      return { reason: 'seccompProfile', detail };
    },
  },
  {
    since: 0,
    check({ spec }, minor) {
      const allowed = new Set(safeSysctls.filter(([, since]) => since <= minor).map(([name]) => name));
      const names = listOf(securityOf(spec, 'sysctls')).map((one) => textOf(mapOf(one)['name']));
      const bad = names.filter((name) => !allowed.has(name));
      return bad.length === 0 ? undefined : { reason: 'forbidden sysctls', detail: bad.join(', ') };
    },
  },
  {
    since: 0,
    check(pod) {
      const isBad = (holder: JsonMap): boolean =>
        mapOf(securityOf(holder, 'windowsOptions'))['hostProcess'] === true;
      const bad = containersOf(pod).filter(isBad);
      if (bad.length === 0 && !isBad(pod.spec)) return undefined;
      const subjects = settersText(isBad(pod.spec), bad);
      return {
        reason: 'hostProcess',
        detail: `${subjects} must not set securityContext.windowsOptions.hostProcess=true`,
      };
    },
  },
  { since: 0, check: hostImageUsers },
];

/** Kubernetes has no such check. The image exposes the node's files, as a hostPath volume does. */
function hostImageUsers(pod: CheckedPod): Violation | undefined {
  const containers = containersOf(pod).filter(({ image }) => image === hostImage);
  const volumes = listOf(pod.spec['volumes'])
    .map(mapOf)
    .filter(({ image }) => mapOf(image)['reference'] === hostImage);
  const subjects = [
    ...(containers.length > 0 ? [formatNames('container', namesOf(containers))] : []),
    ...(volumes.length > 0 ? [formatNames('volume', namesOf(volumes))] : []),
  ];
  if (subjects.length === 0) return undefined;
  const detail = `${subjects.join(' and ')} must not use the image "${hostImage}", which exposes the node's files`;
  return { reason: 'host image', detail };
}

function appArmorProfile(pod: CheckedPod): Violation | undefined {
  const typeOf = (holder: JsonMap): string | undefined => {
    const profile = securityOf(holder, 'appArmorProfile');
    return isMap(profile) ? textOf(profile['type']) : undefined;
  };
  const isBad = (holder: JsonMap): boolean =>
    !['RuntimeDefault', 'Localhost', undefined].includes(typeOf(holder));
  const containers = containersOf(pod).filter(isBad);
  const holders = [...(isBad(pod.spec) ? [pod.spec] : []), ...containers];
  const annotations = Object.entries(pod.annotations)
    .filter(([key, value]) => {
      const profile = textOf(value);
      return (
        key.startsWith(appArmorAnnotation) &&
        !(profile === '' || profile === 'runtime/default' || profile.startsWith('localhost/'))
      );
    })
    .map(([key, value]) => `${key}=${JSON.stringify(value)}`)
    .toSorted();
  if (holders.length === 0 && annotations.length === 0) return undefined;
  const setters = [
    settersText(isBad(pod.spec), containers),
    annotations.length === 0 ? '' : plural('annotation', annotations.length),
  ].filter((part) => part !== '');
  const values = [...sortedSet(holders.map((holder) => typeOf(holder)!)), ...annotations];
  return {
    reason: plural('forbidden AppArmor profile', values.length),
    detail: `${setters.join(' and ')} must not set AppArmor profile type to ${quoted(values)}`,
  };
}

/** A probe or hook with an explicit host would let the pod's author send requests from inside the cluster. */
function hostsOfHandlers(pod: CheckedPod): Violation | undefined {
  const hostsOf = (container: JsonMap): readonly string[] => {
    const { postStart, preStop } = mapOf(container['lifecycle']);
    const probes = ['livenessProbe', 'readinessProbe', 'startupProbe'].map((name) => container[name]);
    return [...probes, postStart, preStop]
      .flatMap((handler) =>
        ['httpGet', 'tcpSocket'].map((action) => textOf(mapOf(mapOf(handler)[action])['host'])),
      )
      .filter((host) => host !== '');
  };
  const bad = containersOf(pod).filter((container) => hostsOf(container).length > 0);
  if (bad.length === 0) return undefined;
  const hosts = sortedSet(bad.flatMap(hostsOf));
  const uses = bad.length === 1 ? 'uses' : 'use';
  const what = plural('probe or lifecycle host', hosts.length);
  return {
    reason: 'probe or lifecycle host',
    detail: `${formatNames('container', namesOf(bad))} ${uses} ${what} ${quoted(hosts)}`,
  };
}

function seLinuxOptions(pod: CheckedPod, minor: number): Violation | undefined {
  const allowed = new Set(seLinuxTypes.filter(([, since]) => since <= minor).map(([name]) => name));
  const optionsOf = (holder: JsonMap): JsonMap => mapOf(securityOf(holder, 'seLinuxOptions'));
  const isBad = (holder: JsonMap): boolean => {
    const { type, user, role } = optionsOf(holder);
    return !allowed.has(textOf(type)) || textOf(user) !== '' || textOf(role) !== '';
  };
  const containers = containersOf(pod).filter(isBad);
  const options = [...(isBad(pod.spec) ? [pod.spec] : []), ...containers].map(optionsOf);
  if (options.length === 0) return undefined;
  const types = sortedSet(options.map(({ type }) => textOf(type)).filter((type) => !allowed.has(type)));
  const problems = [
    ...(types.length > 0 ? [formatNames('type', types)] : []),
    ...(options.some(({ user }) => textOf(user) !== '') ? ['user may not be set'] : []),
    ...(options.some(({ role }) => textOf(role) !== '') ? ['role may not be set'] : []),
  ];
  const subjects = settersText(isBad(pod.spec), containers);
  return {
    reason: 'seLinuxOptions',
    detail: `${subjects} set forbidden securityContext.seLinuxOptions: ${problems.join('; ')}`,
  };
}
