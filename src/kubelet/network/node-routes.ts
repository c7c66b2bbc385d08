import { listOf, mapOf } from '../../api/formats/json.ts';
import type { Node } from '../../api/types/node.ts';
import type { Informer } from '../../client/informer.ts';
import {
  hostPrefixOf,
  isIpv6,
  parseIpAddress,
  parseIpPrefix,
  prefixContains,
} from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../../linux/command-values.ts';
import { NetworkCommandError } from '../../linux/network-commands.ts';
import type { SavedState } from '../../linux/saved-state.ts';
import { SkippedValueLog, skipInto } from '../../linux/skipped-values.ts';
import type { Skip, SkippedValue } from '../../linux/skipped-values.ts';
import { ProcessError, shortageCodeOf, shortageRemedyOf } from '../../platform/errors.ts';
import { retriedRemedy, type Failure } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { podCidrProblem } from './address-block.ts';
import { usesVxlan, type TunnelEnd } from './backend.ts';
import type { BridgeNetwork } from './bridge-network.ts';
import type { NodeRoute } from './route-table.ts';

/** How often the host's routes are reconciled even if no node has changed. */
const resyncMillis = 60_000;
/** The delay after the kernel rejects a route. The other node may not be reachable yet. */
const retryMillis = 5_000;
/** Applies only if the kernel has rejected a route, and not if the command could not run. */
const rejectedRouteRemedy =
  'nodes in different subnets need VXLAN: upgrade both agents, do not start them with --pod-network-backend host-gw, and run `drydock check`';
const savedRoutesDelayMillis = 2000;

/**
 * Maintains a route to each other node's pod CIDR through that node's address, either directly or through
 * VXLAN (see `usesVxlan`).
 */
export class NodeRoutes {
  readonly #platform: Platform;
  readonly #nodeName: string;
  readonly #network: BridgeNetwork;
  readonly #nodes: Informer<Node>;
  readonly #saved: SavedState | undefined;
  readonly #own: TunnelEnd | undefined;
  readonly #wakeup: Wakeup;
  readonly #skippedLog: SkippedValueLog;
  /** The routes of the last sync, as JSON. */
  #applied = '';

  /**
   * `nodes` must watch all nodes. The caller runs it. `saved` provides the routes until it has synced. Without
   * `own`, which describes this node, all routes are direct.
   */
  constructor(
    platform: Platform,
    nodeName: string,
    network: BridgeNetwork,
    nodes: Informer<Node>,
    saved?: SavedState,
    own?: TunnelEnd,
  ) {
    this.#saved = saved;
    this.#platform = platform;
    this.#nodeName = nodeName;
    this.#network = network;
    this.#nodes = nodes;
    this.#own = own;
    this.#wakeup = new Wakeup(platform.clock);
    this.#skippedLog = new SkippedValueLog(platform.logger);
  }

  /** Compares the kernel's routes and VXLAN state with the nodes now, and corrects them. */
  resync(): void {
    this.#wakeup.notify();
  }

  async run(signal: AbortSignal): Promise<void> {
    const synced = this.#nodes.waitForSync(signal);
    // The saved routes may be stale, so the API gets a moment to respond first.
    await Promise.race([synced, this.#platform.clock.sleep(savedRoutesDelayMillis, signal)]);
    if (!this.#nodes.synced) void synced.then(() => this.#wakeup.notify());
    const changed = (): void => {
      if (!this.#nodes.synced) return;
      // Node objects change every few seconds, but their addresses and CIDRs rarely do.
      if (JSON.stringify(this.#desiredRoutes()) !== this.#applied) this.#wakeup.notify();
    };
    this.#nodes.addHandler({ added: changed, updated: changed, deleted: changed });
    while (!signal.aborted) {
      let isDone = false;
      try {
        isDone = await this.#sync();
      } catch (error) {
        this.#platform.containment.contain('background-task', error, { task: 'node-routes', retryMillis });
      }
      await this.#wakeup.wait(isDone ? resyncMillis : retryMillis, signal);
    }
    await this.#saved?.close();
  }

  /** Returns whether every route was applied. */
  async #sync(): Promise<boolean> {
    const isSynced = this.#nodes.synced;
    const desired = isSynced ? this.#desiredRoutes() : parseRoutes(await this.#saved?.load());
    if (desired === undefined) return true;
    const problems = await this.#apply(desired);
    const applied = JSON.stringify(desired);
    if (isSynced && applied !== this.#applied) this.#saved?.save(() => applied);
    this.#applied = applied;
    this.#platform.lastingErrors?.replace('pod routes', problems);
    for (const { object: podCidr, cause: problem, remedy } of problems) {
      this.#platform.logger.warn("failed to add route to another node's pods, retrying", {
        podCidr,
        problem,
        remedy,
        retryMillis,
      });
    }
    return problems.length === 0;
  }

  async #apply(desired: readonly NodeRoute[]): Promise<readonly Omit<Failure, 'component'>[]> {
    try {
      const rejected = await this.#network.setRoutes(desired);
      return Array.from(rejected, ([object, cause]) => ({ object, cause, remedy: rejectedRouteRemedy }));
    } catch (error) {
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) throw error;
      const remedy = shortageRemedyOf(shortageCodeOf(error)) ?? retriedRemedy;
      return [{ object: 'all', cause: error.message, remedy }];
    }
  }

  #desiredRoutes(): readonly NodeRoute[] {
    const skipped: SkippedValue[] = [];
    const { podCidrs } = this.#network;
    const routes = this.#nodes.lister
      .list()
      .flatMap((node) =>
        routesTo(node, this.#nodeName, podCidrs, skipped).map((route) => withTunnel(route, node, this.#own)),
      );
    this.#skippedLog.update(skipped);
    return routes;
  }
}

/** Parses saved routes. Returns undefined if there are none, or the text is corrupt. */
function parseRoutes(text: string | undefined): readonly NodeRoute[] | undefined {
  let saved: unknown;
  try {
    saved = JSON.parse(text ?? '');
  } catch {
    return undefined;
  }
  return listOf(saved)
    .map(mapOf)
    .flatMap((route) => {
      const podCidr = parseIpPrefix(route['podCidr']);
      const [via, tunnelFrom] = [route['via'], route['tunnelFrom']].map(parseIpAddress);
      return podCidr === undefined || via === undefined
        ? []
        : [{ podCidr, via, ...(tunnelFrom !== undefined && { tunnelFrom }) }];
    });
}

/** Marks a route to `node` as tunneled if the two nodes use VXLAN. */
function withTunnel(route: NodeRoute, { metadata }: Node, own: TunnelEnd | undefined): NodeRoute {
  if (own === undefined || isIpv6(own.address) !== isIpv6(route.via)) return route;
  const other = { annotations: metadata.annotations, address: route.via };
  const isTunneled = podCidrProblem(route.podCidr) === undefined && usesVxlan(own, other);
  return isTunneled ? { ...route, tunnelFrom: own.address } : route;
}

function internalAddressesOf({ status }: Node, skip: Skip): readonly IpAddress[] {
  return (status?.addresses ?? [])
    .filter(({ type }) => type === 'InternalIP')
    .flatMap(
      ({ address }) => parseIpAddress(address) ?? skip('InternalIP', address, 'not an IP address') ?? [],
    );
}

/**
 * Returns the routes to a node's pods. There are none to this node itself, or for a family in which the node
 * has no address yet. Nodes write their own Node objects, so invalid values are omitted and appended to
 * `skipped`.
 */
export function routesTo(
  node: Node,
  ownName: string,
  ownCidrs: readonly IpPrefix[] = [],
  skipped: SkippedValue[] = [],
): readonly NodeRoute[] {
  const { podCIDR, podCIDRs = podCIDR === undefined ? [] : [podCIDR] } = node.spec;
  if (node.metadata.name === ownName) return [];
  const skip = skipInto(skipped, `Node ${node.metadata.name}`);
  const addresses = internalAddressesOf(node, skip);
  const routeTo = (text: string): NodeRoute | undefined => {
    const podCidr = parseIpPrefix(text);
    if (podCidr === undefined) return skip('podCIDRs', text, 'not a CIDR');
    if (ownCidrs.some((own) => prefixContains(own, podCidr) || prefixContains(podCidr, own))) {
      return skip('podCIDRs', text, "overlaps this node's pod CIDR");
    }
    const via = addresses.find((address) => isIpv6(address) === isIpv6(podCidr));
    if (via === undefined) return undefined;
    // Such a route would capture the traffic between the nodes themselves.
    if (prefixContains(podCidr, hostPrefixOf(via)))
      return skip('podCIDRs', text, "contains the node's address");
    return { podCidr, via };
  };
  return podCIDRs.flatMap((text) => routeTo(text) ?? []);
}
