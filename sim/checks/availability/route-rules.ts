/** Selects the rule of an Ingress or of a Gateway API route that serves a URL, as their specifications order them. */

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { matchesOf, type RouteMatch } from './ingress-backends.ts';

export interface Url {
  /** Empty if the client uses an address. */
  readonly host: string;
  readonly path: string;
  /** The method and headers, as in `RouteMatch`. Without them, the request is a plain GET. */
  readonly conditions?: readonly string[];
  /** The `entrance` of the rule from which the client took the URL. */
  readonly entrance?: string;
}

export interface Rule extends RouteMatch {
  readonly route: ApiObject;
  /** The Gateway and port at which it receives requests. Empty for an Ingress. */
  readonly entrance: string;
  /** The Gateway, the route's reference to it, and its listener if it exists, with the others on that port. */
  readonly parent?: Requirement & {
    readonly reference: JsonMap;
    readonly listener?: JsonMap;
    readonly neighbours?: readonly JsonMap[];
  };
}

/** An object without which a route does not work. */
export interface Requirement {
  readonly group: string;
  readonly kind: string;
  readonly namespace?: string | undefined;
  readonly name: string;
}

export const ingressClassKind = { group: 'networking.k8s.io', kind: 'IngressClass' };

export function rulesOf(route: ApiObject): readonly Rule[] {
  return matchesOf(route).map((match) => ({ ...match, route, entrance: '' }));
}

/** Returns a URL that a rule matches. */
export function urlOf({ host, path, conditions, entrance }: Rule): Url {
  return { host: host.replace('*', 'www'), path: path || '/', conditions, entrance };
}

export function leadsTo(
  { backends }: Rule,
  { name, namespace = 'default' }: { readonly name: string; readonly namespace?: string },
): boolean {
  return backends.some((one) => one.name === name && one.namespace === namespace);
}

export function urlText({ host, path }: Url): string {
  return host + path;
}

/** Returns the rules that match equally well and best. The first one, of the oldest route, serves the URL. */
export function bestRules(rules: readonly Rule[], url: Url): readonly Rule[] {
  const count = ({ conditions }: Rule, type: string): number =>
    conditions.filter((one) => one.startsWith(type)).length;
  const compare = (a: Rule, b: Rule): number =>
    b.host.replace('*.', '').length - a.host.replace('*.', '').length ||
    Number(b.isExact) - Number(a.isExact) ||
    b.path.length - a.path.length ||
    count(b, 'method') - count(a, 'method') ||
    count(b, 'header') - count(a, 'header') ||
    count(b, 'query') - count(a, 'query');
  const [path = '', query = ''] = url.path.split('?');
  const { conditions = [] } = url;
  const sent = new Set([
    ...conditions,
    ...(conditions.some((one) => one.startsWith('method')) ? [] : ['method GET']),
    ...query.split('&').map((pair) => `query ${pair}`),
  ]);
  const matching = rules
    .filter(
      (rule) => matches(rule, { host: url.host, path }) && rule.conditions.every((one) => sent.has(one)),
    )
    .toSorted(compare);
  return matching.filter((rule) => compare(matching[0]!, rule) === 0);
}

/** Reports whether a hostname of the Gateway API, whose wildcard stands for any number of labels, includes another. */
export function coversHost(pattern: string, host: string): boolean {
  return pattern.startsWith('*') ? host.endsWith(pattern.slice(1)) : pattern === '' || pattern === host;
}

function matches({ host, path, isExact, route }: Rule, url: Url): boolean {
  // The wildcard of an Ingress stands for one label.
  const isHost =
    route.kind === 'Ingress' && host.startsWith('*')
      ? url.host.replace(/^[^.]+/, '*') === host
      : coversHost(host, url.host);
  if (!isHost || isExact) return isHost && path === url.path;
  // A regular expression is compared only up to its first operator.
  const [prefix = '', pattern] = path.split(/[(*[?$]|\.\*/);
  return pattern === undefined
    ? `${url.path}/`.startsWith(prefix.replace(/\/?$/, '/'))
    : url.path.startsWith(prefix);
}

/** Returns the class of an Ingress, or '' for the default class and for other routes. */
export function classOf(route: ApiObject): string {
  return textOf(
    fieldAt(route, 'spec', 'ingressClassName') ?? route.metadata.annotations?.['kubernetes.io/ingress.class'],
  );
}

/** Returns the time after which a rule ends an attempt. It is Infinity if it sets none, or 0. */
export function ruleTimeoutMillis({ part }: Rule): number {
  const timeouts = Object.values(mapOf(fieldAt(listOf(part['rules'])[0], 'timeouts')));
  return Math.min(...timeouts.map((text) => parseDurationMillis(textOf(text)) || Infinity));
}

export function requirementsOf({ route, parent }: Rule, { host }: Url): readonly Requirement[] {
  const secretOf = (name: unknown, namespace: string | undefined): Requirement => ({
    group: '',
    kind: 'Secret',
    namespace,
    name: textOf(name),
  });
  return [
    { ...ingressClassKind, name: classOf(route) },
    ...listOf(fieldAt(route, 'spec', 'tls'))
      .map(mapOf)
      .filter(({ hosts = [host] }) => listOf(hosts).some((one) => coversHost(textOf(one), host)))
      .map(({ secretName }) => secretOf(secretName, route.metadata.namespace)),
    ...(parent === undefined ? [] : [parent]),
    ...listOf(fieldAt(parent?.listener, 'tls', 'certificateRefs'))
      .map(mapOf)
      .map(({ name, namespace }) => secretOf(name, textOf(namespace) || parent?.namespace)),
  ].filter(({ name }) => name !== '');
}

/** Returns the route, its class and its Gateway, each with only the parts that a request for the rule uses. */
export function hopsOf({ route, part, parent }: Rule, state: ClusterState): readonly ApiObject[] {
  const reduced = (object: ApiObject | undefined, fields: JsonMap): readonly ApiObject[] =>
    object === undefined
      ? []
      : [{ ...object, spec: { ...mapOf(fieldAt(object, 'spec')), ...fields } } as ApiObject];
  return [
    ...reduced(route, { ...part, ...(parent && { parentRefs: [parent.reference] }) }),
    ...reduced(state.get(ingressClassKind, undefined, classOf(route)), {}),
    ...reduced(parent && state.get(parent, parent.namespace, parent.name), { listeners: [parent?.listener] }),
  ];
}
