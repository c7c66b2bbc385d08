import type { Node } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import { NetworkCommandError } from '../../linux/network-commands.ts';
import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { BridgeNetwork, NodeRoute } from './bridge-network.ts';

/** How often the host's routes are compared with what they should be although no node has changed. */
const resyncMillis = 60_000;
/** The wait after a route was refused: the other node may not be reachable yet. */
const retryMillis = 5_000;

/**
 * Keeps the ways to other nodes' pods: a route to each node's block by the node's own address. That needs no tunnel, and nodes that
 * reach each other without a router between them.
 */
export class NodeRoutes {
  readonly #platform: Platform;
  readonly #nodeName: string;
  readonly #network: BridgeNetwork;
  readonly #nodes: Informer<Node>;
  readonly #wakeup: Wakeup;

  /** `nodes` sees all of them, and is run by whoever made it. */
  constructor(platform: Platform, nodeName: string, network: BridgeNetwork, nodes: Informer<Node>) {
    this.#platform = platform;
    this.#nodeName = nodeName;
    this.#network = network;
    this.#nodes = nodes;
    this.#wakeup = new Wakeup(platform.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    if (!(await this.#nodes.waitForSync(signal))) return;
    let applied = '';
    const changed = (): void => {
      // Nodes change every few seconds; their places hardly ever do.
      if (JSON.stringify(this.#wanted()) !== applied) this.#wakeup.notify();
    };
    this.#nodes.addHandler({ added: changed, updated: changed, deleted: changed });
    while (!signal.aborted) {
      const wanted = this.#wanted();
      const problems = await this.#apply(wanted);
      applied = JSON.stringify(wanted);
      for (const [podCidr, problem] of problems) {
        this.#platform.logger.warn('no route to the pods of another node, will try again', {
          podCidr,
          problem,
          remedy: 'nodes must reach each other without a router between them',
          retryMillis,
        });
      }
      await this.#wakeup.wait(problems.size > 0 ? retryMillis : resyncMillis, signal);
    }
  }

  async #apply(wanted: readonly NodeRoute[]): Promise<ReadonlyMap<string, string>> {
    try {
      return await this.#network.setRoutes(wanted);
    } catch (error) {
      if (!(error instanceof NetworkCommandError) && !(error instanceof ProcessError)) throw error;
      return new Map([['all', error.message]]);
    }
  }

  #wanted(): readonly NodeRoute[] {
    return this.#nodes.lister.list().flatMap((node) => routesTo(node, this.#nodeName));
  }
}

/** None to the node itself, and none to a node that has no block or no address of that family yet. */
export function routesTo(node: Node, ownName: string): readonly NodeRoute[] {
  const { podCIDR, podCIDRs = podCIDR === undefined ? [] : [podCIDR] } = node.spec;
  if (node.metadata.name === ownName) return [];
  const addresses = (node.status?.addresses ?? []).filter(({ type }) => type === 'InternalIP');
  return podCIDRs.flatMap((podCidr) => {
    const via = addresses.find(({ address }) => address.includes(':') === podCidr.includes(':'))?.address;
    return via === undefined ? [] : [{ podCidr, via }];
  });
}
