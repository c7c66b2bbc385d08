/** Selects the rule of an Ingress or of a Gateway API route that serves a URL, as their specifications order them. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { gatewayGroup } from '../../manifests/gateway-api.ts';
import { backendsOf, type Backend } from './ingress-backends.ts';

export interface Url {
  /** Empty if the client uses an address. */
  readonly host: string;
  readonly path: string;
}

export interface Rule extends Backend {
  readonly route: ApiObject;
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
  return backendsOf(route).map((backend) => ({ ...backend, route }));
}

/** Returns a URL that a rule matches. */
export function urlOf({ host, path }: Rule): Url {
  return { host: host.replace('*', 'www'), path: path || '/' };
}

export function urlText({ host, path }: Url): string {
  return host + path;
}

/** Returns the rules that match best: the backends of the oldest route among equals. */
export function bestRules(rules: readonly Rule[], url: Url): readonly Rule[] {
  const compare = (a: Rule, b: Rule): number =>
    b.host.replace('*.', '').length - a.host.replace('*.', '').length ||
    Number(b.isExact) - Number(a.isExact) ||
    b.path.length - a.path.length;
  const [best, ...others] = rules.filter((rule) => matches(rule, url)).toSorted(compare);
  if (best === undefined) return [];
  return [best, ...others.filter((other) => other.route === best.route && compare(best, other) === 0)];
}

function matches({ host, path, isExact }: Rule, url: Url): boolean {
  const isHost = host.startsWith('*') ? url.host.endsWith(host.slice(1)) : host === '' || host === url.host;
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

export function requirementsOf(route: ApiObject, { host }: Url): readonly Requirement[] {
  const { namespace } = route.metadata;
  const { tls, parentRefs } = mapOf(fieldAt(route, 'spec'));
  return [
    { ...ingressClassKind, name: classOf(route) },
    ...listOf(tls)
      .map(mapOf)
      .filter(({ hosts = [host] }) => listOf(hosts).includes(host))
      .map(({ secretName }) => ({ group: '', kind: 'Secret', namespace, name: textOf(secretName) })),
    ...listOf(parentRefs)
      .slice(0, 1)
      .map(mapOf)
      .map((parent) => ({
        group: gatewayGroup,
        kind: 'Gateway',
        namespace: textOf(parent['namespace']) || namespace,
        name: textOf(parent['name']),
      })),
  ].filter(({ name }) => name !== '');
}
