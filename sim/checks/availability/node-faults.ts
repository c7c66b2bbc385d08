import type { Host } from '../../engine/host.ts';
import type { Path } from '../../engine/network/path.ts';

export interface NodeFault {
  /** `agent` means that the agent's process is down, while its containers keep running. */
  readonly kind: 'power' | 'pause' | 'agent' | 'network';
  /** When the fault was first and last observed. */
  readonly firstMillis: number;
  readonly lastMillis: number;
}

/** How long after a fault a node's proxy may still have old rules, because its watches back off. */
const catchUpMillis = 60_000;

type NodeView = Pick<Host, 'name' | 'isUp' | 'hasPower' | 'pausedUntilMillis'> & { readonly machine: object };

/** `from` and `to` are the `machine` of a host. */
export type PathView = Pick<Path, 'isBlocked' | 'faults'> & { readonly from: object; readonly to: object };

interface WorldView {
  readonly now: number;
  readonly fabric: { paths(): Iterable<PathView> };
}

/** Tracks which nodes are faulty, by inspecting the hosts and the network. */
export class NodeFaults<N extends NodeView = Host> {
  readonly #world: WorldView;
  readonly #nodes: readonly N[];
  /** The latest fault of each node. */
  readonly #faults = new Map<string, NodeFault>();
  #refreshedMillis = -1;
  #allImpairedMillis = -Infinity;
  /** When each node last had a fault that its callers cannot be expected to survive. */
  readonly #unfitMillis = new Map<string, number>();
  #running: readonly N[] = [];
  #clientNodes: readonly N[] = [];
  #changes = 0;
  /** The faults at the last refresh, to detect a change. */
  #signature = '';

  constructor(world: WorldView, nodes: readonly N[]) {
    this.#world = world;
    this.#nodes = nodes;
  }

  /** Grows whenever the faults change, and all the time while a path has random loss or latency. */
  get changes(): number {
    this.#refresh();
    return this.#changes;
  }

  /** When the links of all nodes were last impaired equally, so that no node counted as cut off. */
  get allImpairedMillis(): number {
    this.#refresh();
    return this.#allImpairedMillis;
  }

  /** Returns the node's latest fault, if it was observed at or after `sinceMillis`. */
  since(node: string, sinceMillis: number): NodeFault | undefined {
    this.#refresh();
    const fault = this.#faults.get(node);
    return fault !== undefined && fault.lastMillis >= sinceMillis ? fault : undefined;
  }

  /**
   * Returns the nodes on which a client can run without failures that are due to its own node. If every node
   * has had a fault recently, they are the running nodes that recovered first. A fault between nodes is not their own.
   */
  clientNodes(among?: (running: readonly N[]) => readonly N[]): readonly N[] {
    this.#refresh();
    return among === undefined ? this.#clientNodes : this.#fittest(among(this.#running));
  }

  #fittest(running: readonly N[]): readonly N[] {
    const recoveredAt = ({ name }: N): number =>
      Math.max(this.#refreshedMillis - catchUpMillis, this.#unfitMillis.get(name) ?? -Infinity);
    const earliest = Math.min(...running.map(recoveredAt));
    return running.filter((node) => recoveredAt(node) === earliest);
  }

  #refresh(): void {
    const { now } = this.#world;
    if (now === this.#refreshedMillis) return;
    const { impaired, isolated } = this.#impairedPaths();
    const running = this.#nodes.filter((node) => node.hasPower && node.pausedUntilMillis <= now);
    // A cut has two ends, so only the nodes with more impaired paths than others count as cut off.
    const impairedMin = Math.min(...running.map((node) => impaired.get(node.machine) ?? 0));
    if (impairedMin > 0 && running.every((node) => impaired.get(node.machine) === impairedMin))
      this.#allImpairedMillis = now;
    let signature = '';
    for (const node of this.#nodes) {
      const kind =
        hostFaultOf(node, now) ?? ((impaired.get(node.machine) ?? 0) > impairedMin ? 'network' : undefined);
      if (kind !== undefined || impaired.has(node.machine))
        signature += `${node.name} ${kind} ${impaired.get(node.machine)},`;
      if (kind === undefined) continue;
      if (kind !== 'network' || isolated.has(node.machine)) this.#unfitMillis.set(node.name, now);
      const previous = this.#faults.get(node.name);
      const continues = previous?.kind === kind && previous.lastMillis === this.#refreshedMillis;
      this.#faults.set(node.name, {
        kind,
        firstMillis: continues ? previous.firstMillis : now,
        lastMillis: now,
      });
    }
    if (signature !== this.#signature) this.#changes++;
    this.#signature = signature;
    this.#refreshedMillis = now;
    this.#running = running;
    this.#clientNodes = this.#fittest(running);
  }

  /** Counts the impaired paths of each host, and returns the hosts that have one to a host which is not a node. */
  #impairedPaths() {
    const [impaired, isolated] = [new Map<object, number>(), new Set<object>()];
    let machines: ReadonlySet<object> | undefined;
    for (const path of this.#world.fabric.paths()) {
      if (!isImpaired(path)) continue;
      if (!path.isBlocked) this.#changes++;
      machines ??= new Set(this.#nodes.map(({ machine }) => machine));
      for (const host of [path.from, path.to]) {
        impaired.set(host, (impaired.get(host) ?? 0) + 1);
        if (!machines.has(path.from) || !machines.has(path.to)) isolated.add(host);
      }
    }
    return { impaired, isolated };
  }
}

function hostFaultOf(node: NodeView, nowMillis: number): NodeFault['kind'] | undefined {
  if (!node.hasPower) return 'power';
  if (node.pausedUntilMillis > nowMillis) return 'pause';
  return node.isUp ? undefined : 'agent';
}

function isImpaired({ isBlocked, faults }: PathView): boolean {
  return (
    isBlocked ||
    faults.slowness > 1 ||
    (faults.lossProbability ?? faults.latencyMillis ?? faults.bytesPerSecond) !== undefined
  );
}
