import { defineLimit } from '../base/limits.ts';
import type { ProxyEndpoint, ProxyRule } from './proxy-rule.ts';

/** The maximum number of clients remembered per rule. Beyond it, the least recently seen is evicted. */
const clientsMax = defineLimit('proxy.affinity-clients', 10_000, [1, 4]);

/**
 * Orders the endpoints that a new connection tries. It uses round robin, but with session affinity the
 * client's previous endpoint comes first.
 */
export class EndpointChooser {
  #rule: ProxyRule;
  #next = 0;
  /** Each client's endpoint, least recently seen client first. */
  readonly #clients = new Map<string, { readonly endpoint: string; readonly seenAtMillis: number }>();

  constructor(rule: ProxyRule) {
    this.#rule = rule;
  }

  get rule(): ProxyRule {
    return this.#rule;
  }

  replace(rule: ProxyRule): void {
    this.#rule = rule;
    if (rule.affinitySeconds === undefined) this.#clients.clear();
  }

  /** Returns up to `attemptsMax` endpoints to try, or none if the Service has none. */
  choose(client: string, nowMillis: number, attemptsMax: number): ProxyEndpoint[] {
    const { endpoints, affinitySeconds } = this.#rule;
    if (endpoints.length === 0) return [];
    const start = this.#next % endpoints.length;
    this.#next = start + 1;
    const order = [...endpoints.slice(start), ...endpoints.slice(0, start)];
    const seen = affinitySeconds === undefined ? undefined : this.#clients.get(client);
    if (seen !== undefined && nowMillis - seen.seenAtMillis < affinitySeconds! * 1000) {
      order.sort((a, b) => Number(nameOf(b) === seen.endpoint) - Number(nameOf(a) === seen.endpoint));
    }
    return order.slice(0, attemptsMax);
  }

  /** Records the endpoint that accepted a client's connection, if the rule has session affinity. */
  remember(client: string, endpoint: ProxyEndpoint, nowMillis: number): void {
    if (this.#rule.affinitySeconds === undefined) return;
    this.#clients.delete(client);
    this.#clients.set(client, { endpoint: nameOf(endpoint), seenAtMillis: nowMillis });
    if (this.#clients.size <= clientsMax.value) return;
    const [oldest] = this.#clients.keys();
    if (oldest !== undefined) this.#clients.delete(oldest);
  }
}

function nameOf(endpoint: ProxyEndpoint): string {
  return `${endpoint.ip}:${endpoint.port}`;
}
