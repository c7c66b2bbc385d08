import { allContainers } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import { cgroupParentOf } from '../container/resources.ts';
import type { HostPort, PodSandboxConfig } from '../runtime/runtime.ts';
import { sysctlsOf } from './sysctls.ts';

/** The maximum length of a hostname label (RFC 1123). */
const hostnameLengthMax = 63;

/** The cluster's DNS service. */
export interface ClusterDns {
  readonly servers: readonly string[];
  /** The cluster domain, such as `cluster.local`. */
  readonly domain: string;
  /** Resolver options in addition to `ndots`. */
  readonly options?: readonly string[];
}

/** A resolver configuration. */
type Dns = NonNullable<PodSandboxConfig['dns']>;

export interface HostResolver {
  /** The settings in the node's /etc/resolv.conf. */
  readonly hostDns: Dns;
  /** Set if `hostDns` differs from that file, which the runtime would copy. */
  readonly differsFromFile?: boolean;
  /**
   * The settings for pods with their own network. Present only if they cannot reach the servers in `hostDns`.
   */
  readonly upstreamDns?: Dns;
}

type DnsOptions = HostResolver & { readonly clusterDns?: ClusterDns | undefined };

/** Returns the configuration of the pod's sandbox. A pod on the host's network gets `nodeHostname`. */
export function podSandboxConfigOf(pod: Pod, options: DnsOptions, nodeHostname = ''): PodSandboxConfig {
  const { metadata, spec } = pod;
  const { name, namespace = 'default', uid } = metadata;
  const network = spec.hostNetwork === true;
  const host = {
    ...(network && { network }),
    ...(spec.hostPID === true && { pid: true }),
    ...(spec.hostIPC === true && { ipc: true }),
  };
  const dns = dnsOf(pod, options);
  const hostPorts = network ? [] : hostPortsOf(pod);
  const sysctls = sysctlsOf(spec);
  const { seLinuxOptions } = spec.securityContext ?? {};
  return {
    namespace,
    name,
    uid,
    ...(!network && { hostname: hostnameOf(pod, options.clusterDns?.domain) }),
    ...(network && nodeHostname !== '' && { hostname: nodeHostname }),
    ...(Object.keys(host).length > 0 && { host }),
    ...(spec.shareProcessNamespace === true && {
      sharesProcesses: true,
      hasPrivilegedContainer: allContainers(spec).some(
        ({ securityContext }) => securityContext?.privileged === true,
      ),
    }),
    ...(dns !== undefined && { dns }),
    ...(hostPorts.length > 0 && { hostPorts }),
    cgroupParent: cgroupParentOf(pod),
    ...(Object.keys(sysctls).length > 0 && { sysctls }),
    ...(seLinuxOptions !== undefined && { seLinuxOptions }),
  };
}

/** Returns the pod's hostname. */
export function hostnameOf({ metadata, spec }: Pod, domain = ''): string {
  if (spec.hostnameOverride !== undefined) return spec.hostnameOverride;
  const hostname = (spec.hostname ?? metadata.name).slice(0, hostnameLengthMax).replace(/[-.]+$/, '');
  if (spec.setHostnameAsFQDN !== true) return hostname;
  return fullNameOf({ metadata, spec } as Pod, hostname, domain) ?? hostname;
}

/**
 * Returns the pod's fully qualified domain name, or undefined if it has no subdomain or the cluster has no
 * domain.
 */
export function fullNameOf({ metadata, spec }: Pod, hostname: string, domain = ''): string | undefined {
  if (spec.subdomain === undefined || spec.subdomain === '' || domain === '') return undefined;
  return `${hostname}.${spec.subdomain}.${metadata.namespace ?? 'default'}.svc.${domain}`;
}

/** Returns the host ports of a pod, including those of its init containers. */
export function hostPortsOf({ spec }: Pod): readonly HostPort[] {
  return [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ ports = [] }) =>
    ports.flatMap(({ hostPort, containerPort, hostIP, protocol = 'TCP' }) =>
      hostPort === undefined || hostPort === 0
        ? []
        : {
            protocol: protocol as HostPort['protocol'],
            hostPort,
            containerPort,
            ...(hostIP !== undefined && hostIP !== '' && { hostIP }),
          },
    ),
  );
}

export function usesClusterDns({ dnsPolicy = 'ClusterFirst', hostNetwork = false }: Pod['spec']): boolean {
  return dnsPolicy === 'ClusterFirstWithHostNet' || (dnsPolicy === 'ClusterFirst' && !hostNetwork);
}

/** Returns the pod's resolver configuration, or undefined to use the node's. */
function dnsOf({ spec, metadata }: Pod, { clusterDns, ...host }: DnsOptions): Dns | undefined {
  const { dnsPolicy, dnsConfig, hostNetwork = false } = spec;
  const none: Dns = { servers: [], searches: [], options: [] };
  let base = hostNetwork ? undefined : host.upstreamDns;
  if (host.differsFromFile === true) base ??= host.hostDns;
  const hostDns = base ?? host.hostDns;
  if (dnsPolicy === 'None') {
    base = none;
  } else if (usesClusterDns(spec) && clusterDns !== undefined) {
    const { servers, domain } = clusterDns;
    const searches = [`${metadata.namespace ?? 'default'}.svc.${domain}`, `svc.${domain}`, domain];
    base = {
      servers,
      searches: [...searches, ...hostDns.searches],
      options: ['ndots:5', ...(clusterDns.options ?? [])],
    };
  }
  if (dnsConfig === undefined) return base;
  const { servers, searches, options } = base ?? hostDns;
  const more = (dnsConfig.options ?? []).map(({ name = '', value }) =>
    value === undefined ? name : `${name}:${value}`,
  );
  const nameOf = (option: string): string => option.split(':', 1)[0]!;
  const replaced = new Set(more.map(nameOf));
  return {
    servers: [...new Set([...servers, ...(dnsConfig.nameservers ?? [])])],
    searches: [...new Set([...searches, ...(dnsConfig.searches ?? [])])],
    options: [...options.filter((option) => !replaced.has(nameOf(option))), ...more],
  };
}

/** Returns the words of each line of a resolv.conf(5) file, without comments. */
export function resolverLinesOf(text: string): readonly string[][] {
  return text.split(/\r\n?|\n/).map((line) =>
    line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/),
  );
}

/** Parses the contents of a resolv.conf(5) file. */
export function parseResolverFile(text: string): Dns {
  const lines = resolverLinesOf(text);
  const valuesOf = (keyword: string): string[][] =>
    lines.filter(([first]) => first === keyword).map((line) => line.slice(1));
  return {
    servers: valuesOf('nameserver').flatMap((values) => values.slice(0, 1)),
    searches: valuesOf('search').at(-1) ?? [],
    options: valuesOf('options').flat(),
  };
}
