import { isLoopback } from '../base/ip.ts';
import { sortedEntries } from '../base/order.ts';
import type { Platform } from '../platform/platform.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import type { ProxyRule } from './proxy-rule.ts';
import type { ProxyTableChange } from './proxy-table.ts';
import { ServiceListener, type Frontend, type ServiceListenerOptions } from './service-listener.ts';

export interface UserspaceBackendOptions extends ServiceListenerOptions {
  /** Maps a ClusterIP to the address on which this node listens for it (see `mapServiceAddress`). */
  readonly serviceAddress: (clusterIP: string) => string;
  /**
   * The node's address, on which node ports are served, and the Services that have it as an external address.
   * If unset, neither is served.
   */
  readonly nodePortHost?: string;
  /** Serves the ports of `nodePortHost` on 127.0.0.1 too, unless it is a loopback address itself. */
  readonly servesLoopback?: boolean;
}

/**
 * A proxy backend that needs no privileges. It listens on a separate address for each rule and relays every
 * connection. Endpoints see the node's address instead of the client's.
 */
export class UserspaceBackend implements ProxyBackend {
  readonly #platform: Platform;
  readonly #options: UserspaceBackendOptions;
  /** Keyed by rule, and then by address. */
  readonly #listeners = new Map<string, Map<string, ServiceListener>>();

  constructor(platform: Platform, options: UserspaceBackendOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  async apply(change: ProxyTableChange): Promise<void> {
    const desired = new Map(change.set.map((rule) => [rule.key, this.#frontendsOf(rule)]));
    // Listeners close before any opens, because an address may move from one Service to another.
    for (const key of [...change.removed, ...desired.keys()]) await this.#closeExcept(key, desired.get(key));
    for (const [key, frontends] of desired) {
      const listeners = this.#listeners.getOrInsertComputed(key, () => new Map<string, ServiceListener>());
      for (const [name, frontend] of frontends) {
        const known = listeners.get(name);
        if (known !== undefined) {
          known.replace(frontend);
          continue;
        }
        const listener = new ServiceListener(this.#platform, this.#options, frontend);
        listeners.set(name, listener);
        await listener.open();
      }
    }
  }

  async close(): Promise<void> {
    for (const [key] of sortedEntries(this.#listeners)) await this.#closeExcept(key, undefined);
  }

  /** Returns the addresses at which this node serves a rule, keyed by host and port. */
  #frontendsOf(rule: ProxyRule): ReadonlyMap<string, Frontend> {
    const { serviceAddress, nodePortHost: host, datagrams } = this.#options;
    const { clusterIP, port, protocol, service, externalAccess } = rule;
    if (protocol === 'SCTP' || (protocol === 'UDP' && datagrams === undefined)) {
      this.#platform.logger.warn('userspace proxy does not support the protocol, skipping service port', {
        service,
        protocol,
      });
      return new Map();
    }
    const frontends: Frontend[] = [{ rule, address: { host: serviceAddress(clusterIP), port } }];
    if (externalAccess !== undefined && host !== undefined) {
      const { nodePort, ips, restricted, localEndpoints, endpoints } = externalAccess;
      const external = { ...rule, endpoints: localEndpoints ?? endpoints };
      const serve = (at: number, sourceRanges?: Frontend['sourceRanges']): void => {
        const isShared = isLoopback(host);
        frontends.push({ rule: external, address: { host, port: at }, sourceRanges, isShared });
        if (this.#options.servesLoopback !== true || isShared) return;
        frontends.push({
          rule: { ...rule, endpoints },
          address: { host: '127.0.0.1', port: at },
          isShared: true,
        });
      };
      if (nodePort !== undefined) serve(nodePort);
      // Nodes on one machine share an address. One without endpoints must leave it to one that has some.
      if (ips.some((ip) => ip === host) && localEndpoints?.length !== 0) {
        const sourceRanges = restricted?.ips.some((ip) => ip === host) ? restricted.sourceRanges : undefined;
        serve(port, sourceRanges);
      }
    }
    return new Map(frontends.map((each) => [`${each.address.host} ${each.address.port}`, each]));
  }

  /** Closes the listeners of a rule that are not among `kept`, or all of them if it is undefined. */
  async #closeExcept(key: string, kept: ReadonlyMap<string, Frontend> | undefined): Promise<void> {
    const listeners = this.#listeners.get(key) ?? new Map<string, ServiceListener>();
    for (const [name, listener] of listeners) {
      if (kept?.has(name) === true) continue;
      await listener.close();
      listeners.delete(name);
    }
    if (kept === undefined) this.#listeners.delete(key);
  }
}
