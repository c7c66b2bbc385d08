/** Finds the Services that a container's configuration names. */

import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import type { PodLike, ServiceDependency } from '../containers/behaviour.ts';
import { keyWordsOf, type Setting } from '../containers/container-settings.ts';
import { isPodIdentity, selects } from '../containers/pod-ports.ts';
import { hasDeepReadinessProbe } from '../containers/probe-targets.ts';

/** A dependency that a behaviour states, or that was inferred. */
export interface Call extends ServiceDependency {
  /** The setting from which it was inferred. */
  readonly source?: string;
  /** Set if `service` is a host outside the manifests, for which only the DNS query is simulated. */
  readonly isExternal?: boolean;
}

/** A host in a container's settings, with the call that it would imply. */
export interface Reference extends Call {
  readonly source: string;
  readonly setting: Setting;
  readonly host: string;
  /** The Service that is probably meant, if none has this name. */
  readonly similar?: string;
  /** Why it is not taken for a dependency, as a clause. */
  readonly ignored?: string | undefined;
}

/** Reports whether the container starts without the dependency. */
export function isLazy(call: Call): boolean {
  return (call.for ?? 'start') !== 'start';
}

/** Returns the `namespace/name` of the Service that a pod calls. */
export function callKey({ service, namespace }: Call, { metadata }: Pod): string {
  return `${namespace ?? metadata.namespace}/${service}`;
}

/** A word of a setting that could be a host name. */
interface Word {
  readonly host: string;
  readonly port: number | undefined;
  /** The words of the setting's name. */
  readonly key: string;
  /** Whether its position can take a host, and whether it can take nothing else. */
  readonly mayBeHost: boolean;
  readonly isAddress: boolean;
}

const keyLengthMax = 60;
const words = /(:\/\/|@)?(?<![\w.$-])([a-z](?:[a-z0-9.-]*[a-z0-9])?)\.?(?::(\d{1,5}))?(?![\w.@=-]|:[^\s$])/g;
const hostKey =
  /\b(?:(?:pg|db)?host(?: ?name)?|addr(?:ess(?:es)?)?|server|endpoint|url|uri|broker|upstream|backend|join)s?$/;
const waitCommand = /\b(?:until|while|wait-for\S*)\b/;
const lookupCommand = /(?:\b(?:nc|curl|wget)(?: -\S+(?: \d+)?)*| -h) $/;
/** The default ports of OTLP, Jaeger, StatsD and Zipkin. */
const telemetryPorts = new Set<number | undefined>([4317, 4318, 6831, 14250, 14268, 8125, 9411]);
const unneededKeys: readonly (readonly [RegExp, string])[] = [
  [
    /\b(?:otel|otlp|jaeger|zipkin|traces?|tracing|telemetry|(?:dog)?statsd|metrics|collector|sentry|targets)\b/,
    'it seems to be for telemetry',
  ],
  [
    /\b(?:no proxy|advertised?|listen(?:ers?)?|allowed|cors|origins|redirect|root url|inject|dns names)\b/,
    'the container seems to pass the address on, or to accept it',
  ],
  [
    /\b(?:dex|oidc|issuer|sso|smtp|reload|events addr|alertmanagers?)\b/,
    'it seems to be only for logins, notifications or reloads',
  ],
];
/** With these words, a host that is not another Service is the application's own. */
export const ownAddressKey = /\b(?:public|external|origin)\b/;
const replicaMode = /replication.mode\W+(?:slave|replica|secondary)|\b(?:replicaof|slaveof)\b/i;

/** Returns why a container serves without the address in a setting, if its name or port shows that. */
export function whyNotNeeded(key: string, port: number | undefined): string | undefined {
  return unneededKeys.find(([pattern]) => pattern.test(telemetryPorts.has(port) ? 'telemetry' : key))?.[1];
}

/** `servicesNamed` returns the Services of all namespaces that have a name. */
export function findReferences(
  pod: PodLike,
  container: Container,
  settings: readonly Setting[],
  servicesNamed: (name: string) => readonly Service[],
): readonly Reference[] {
  const isInit = pod.spec.initContainers?.includes(container) === true && !isSidecar(container);
  const isReplica = settings.some(({ text }) => replicaMode.test(text));
  const use = hasDeepReadinessProbe(container) ? 'readiness' : 'requests';
  return settings.flatMap((setting) => {
    const { text, source } = setting;
    const all = wordsIn(setting);
    const whyIgnored = ({ host, key, port, mayBeHost }: Word): string | undefined => {
      if (!mayBeHost) return 'the setting does not look like an address';
      if (isInit && !waitCommand.test(text)) return 'the init container does not wait for it there';
      if (isReplica && /\b(?:master|primary|replicaof|slaveof)\b/.test(key))
        return 'a replica serves without its primary';
      const [name] = labelsOf(host);
      return text.includes(`${name},${name}.`)
        ? 'the setting lists the names for a certificate'
        : whyNotNeeded(key, port);
    };
    return all.flatMap((word): Reference | [] => {
      const { host, port } = word;
      const service = resolve(host, pod, servicesNamed);
      const common = { source, setting, host, ...(port !== undefined && { port }) };
      if (service === undefined) {
        const call = unresolvedCall(word, pod, setting, servicesNamed);
        return call === undefined ? [] : { ...call, ...common, for: use, ignored: whyIgnored(word) };
      }
      const { name, namespace = 'default' } = service.metadata;
      const named = { service: name, namespace, ...common };
      if (!selects(service, pod))
        return { ...named, for: isInit ? 'start' : use, ignored: whyUnusable(service) ?? whyIgnored(word) };
      if (!word.mayBeHost) return [];
      const peers = peersNeeded(service, container, text, all);
      return peers === undefined
        ? { ...named, ignored: 'it is a Service of the same pods' }
        : { ...named, peers, for: 'start', ignored: whyIgnored(word) };
    });
  });
}

function whyUnusable({ spec: { selector = {} } }: Service): string | undefined {
  if (Object.keys(selector).length === 0) return 'it has no selector';
  return Object.keys(selector).some(isPodIdentity) ? 'it is for one member of a StatefulSet' : undefined;
}

/** A bare word is a host only in a position that takes one, because `DB_USER=postgres` names no Service. */
function wordsIn({ text, isFile }: Setting): readonly Word[] {
  return [...text.matchAll(words)].flatMap(({ 1: prefix, 2: host = '', 3: port, index }) => {
    const before = text.slice(Math.max(0, index - keyLengthMax), index);
    // One line of a file can have several statements, such as `listen 80; proxy_pass http://api`.
    const key = keyWordsOf(text.slice(isFile === true ? text.lastIndexOf('; ', index) + 1 : 0, index));
    const isUrl =
      prefix === '@'
        ? text.lastIndexOf(':', index) >= 0
        : prefix !== undefined && !/\b(?:s3|gs|file|unix)$/.test(before);
    if (!isUrl && (before.endsWith('/') || /\b(?:image|namespace)$/.test(key))) return [];
    const [, option = ''] = /([\w.-]+)["']?\s*[=: ]\s*["']?$/.exec(before) ?? [];
    const isKeyed = hostKey.test(keyWordsOf(option));
    const isAddress =
      isUrl || /\.svc\b/.test(host) || (isKeyed && (port !== undefined || /host$/i.test(option)));
    const mayBeHost =
      isAddress || isKeyed || port !== undefined || /-\d+\./.test(host) || lookupCommand.test(before);
    return { host, port: port === undefined ? undefined : Number(port), key, mayBeHost, isAddress };
  });
}

function labelsOf(host: string): readonly string[] {
  return host.replace(/\.svc(?:\..*)?$/, '').split('.');
}

/** Resolves `SERVICE[.NAMESPACE]`, which the name of a StatefulSet's pod may precede. */
function resolve(
  host: string,
  pod: PodLike,
  servicesNamed: (name: string) => readonly Service[],
): Service | undefined {
  const find = ([name = '', namespace = pod.metadata?.namespace, ...rest]: readonly string[]) =>
    rest.length > 0
      ? undefined
      : servicesNamed(name).find(({ metadata }) => metadata.namespace === namespace);
  const labels = labelsOf(host);
  return find(labels) ?? (/-\d+$/.test(labels[0]!) ? find(labels.slice(1)) : undefined);
}

/** Returns the call for a name that no Service has: one in the wrong namespace, or an outside host. */
function unresolvedCall(
  { host, key, mayBeHost, isAddress }: Word,
  pod: PodLike,
  { isFile }: Setting,
  servicesNamed: (name: string) => readonly Service[],
): Call | undefined {
  const isQualified = /\.svc\b/.test(host);
  // Files also contain links, and names that they define themselves.
  if ((isFile === true && !isQualified) || ['localhost', 'true', 'false'].includes(host)) return undefined;
  const own = pod.metadata?.namespace ?? 'default';
  const labels = labelsOf(host);
  const isMember = /-\d+$/.test(labels[0]!) && labels.length > 1 && labels[1] !== own;
  const [name = '', namespace = own, ...rest] = labels.slice(isMember ? 1 : 0);
  const isInCluster = rest.length === 0 && (isQualified || [own, 'default'].includes(namespace));
  if (
    isInCluster &&
    [own, 'default'].includes(namespace) &&
    servicesNamed(name).some((one) => !selects(one, pod))
  )
    return { service: name, namespace };
  if (!mayBeHost || !(isAddress || host.includes('.'))) return undefined;
  if (isInCluster) return { service: name, namespace, isExternal: true };
  return ownAddressKey.test(key) ? undefined : { service: host, isExternal: true };
}

/** Returns how many members a pod must find through its own headless Service before it becomes ready. */
function peersNeeded(
  { metadata, spec }: Service,
  { readinessProbe }: Container,
  text: string,
  references: readonly Word[],
): number | undefined {
  const checksCluster =
    readinessProbe?.httpGet !== undefined ||
    /health|quorum|cluster/.test(readinessProbe?.exec?.command?.join(' ') ?? '');
  if (spec.clusterIP !== 'None' || !checksCluster) return undefined;
  const members = new Set(
    references.map(({ host }) => host).filter((host) => labelsOf(host)[1] === metadata.name),
  );
  if (members.size > 1) return Math.floor(members.size / 2) + 1;
  return /seed_hosts|retry.join/i.test(text) ? 1 : undefined;
}
