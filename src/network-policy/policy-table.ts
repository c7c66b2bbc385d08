import { cmd, joinLines, joinScripts } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import type { IpAddress, IpPrefix } from '../linux/command-values.ts';
import { NetworkCommandError, type NetworkCommands } from '../linux/network-commands.ts';
import { familyOf, nftFamilies, type NftFamily } from '../linux/nft-family.ts';
import { noObjects, ScriptLines } from '../linux/nft-objects.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import { NftWriter, type NftRepairOptions } from '../linux/nft-writer.ts';
import type { Platform } from '../platform/platform.ts';
import { barrierPriority, checkedMark, FlushBarrier } from './flush-barrier.ts';
import { tableName } from './policy-rules.ts';

export interface PolicyTableOptions extends NftRepairOptions {
  /** The address of the built-in DNS server. Pods can always query it, because no policy could select it. */
  readonly nameserver?: IpAddress | undefined;
  /** The addresses whose new connections are blocked while the table is missing. It needs `stateDirectory`. */
  readonly podCidrs?: readonly IpPrefix[];
}

/**
 * Tracks the last written table and applies changes to it incrementally.
 *
 * Normally only the first packet of a connection is checked. Once another program has changed the table, any
 * established connection may have been opened while policies were not enforced. From then on, every packet is checked,
 * and replies against mirrored rules. This ends the forbidden connections and leaves the others alone.
 */
export class PolicyTable {
  readonly #commands: NetworkCommands;
  readonly #writer: NftWriter;
  readonly #barrier: FlushBarrier | undefined;
  #objects: NftObjects = noObjects;
  #renderReplies = (): NftObjects => noObjects;
  /** Set if every packet is checked. */
  #replies: NftObjects | undefined;

  constructor(
    platform: Platform,
    commands: NetworkCommands,
    { nameserver, podCidrs, ...repair }: PolicyTableOptions = {},
  ) {
    this.#commands = commands;
    if (podCidrs !== undefined && repair.stateDirectory !== undefined)
      this.#barrier = new FlushBarrier(platform, commands, repair.stateDirectory, podCidrs);
    this.#writer = new NftWriter(platform, {
      ...repair,
      commands,
      table: tableName,
      subject: 'NetworkPolicies',
      fullScript: () => tableScript(this.#objects, this.#replies, nameserver),
      savedScript: () => tableScript(this.#objects, this.#replies ?? this.#renderReplies(), nameserver),
      beforeRepair: () => void (this.#replies ??= this.#renderReplies()),
    });
  }

  /** Whether the kernel has accepted the rules of the last completed `apply`. */
  get isInForce(): boolean {
    return this.#writer.isSynced;
  }

  /**
   * Call this before `apply` if pods have outlived the previous process. Checks every packet if that process did, or
   * if the table was deleted in between.
   */
  async resume(): Promise<void> {
    try {
      const listed = await this.#commands.run(['nft', cmd`list`, cmd`table`, cmd`ip`, tableName]);
      if (!listed.includes('chain forward-reply-ingress')) return;
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
    }
    this.#replies ??= noObjects;
  }

  /** `renderReplies` returns the mirrored objects. It is called only when they are needed. */
  async apply(objects: NftObjects, renderReplies = (): NftObjects => noObjects): Promise<void> {
    const replies = this.#replies && renderReplies();
    const lines = new ScriptLines();
    const abandoned = [
      ...lines.change(this.#objects, objects),
      ...lines.change(this.#replies ?? noObjects, replies ?? noObjects),
    ];
    const script = lines.text();
    this.#objects = objects;
    this.#replies = replies;
    this.#renderReplies = renderReplies;
    await this.#writer.write(script);
    // Use a separate transaction, because older kernels cannot delete a chain until its references are gone.
    await this.#writer.write(joinLines(abandoned.map((chain) => cmd`delete chain ${chain}`)));
    // The elements are the restricted pods.
    await this.#barrier?.set(objects.elements.size > 0);
  }

  async close(): Promise<void> {
    await this.#writer.close();
    await this.#barrier?.close();
  }
}

export function tableScript(
  objects: NftObjects,
  replies: NftObjects | undefined,
  nameserver: IpAddress | undefined,
): CommandText {
  const lines = new ScriptLines();
  lines.change(noObjects, objects);
  lines.change(noObjects, replies ?? noObjects);
  return joinScripts([
    ...nftFamilies.map((family) => baseTableScript(family, replies !== undefined)),
    ...(replies === undefined ? [] : nftFamilies.map(replyChainsScript)),
    ...(nameserver === undefined ? [] : [allowDnsScript(nameserver, replies !== undefined)]),
    lines.text(),
  ]);
}

/** Matches the address that the pod used, because the host has translated it by then. */
function allowDnsScript(nameserver: IpAddress, checksReplies: boolean): CommandText {
  const { table } = familyOf(nameserver);
  const isDns = cmd`meta l4proto { tcp, udp } ct original ${table} daddr ${nameserver} ct original proto-dst 53`;
  const chains = [cmd`forward-egress`, ...(checksReplies ? [cmd`forward-reply-egress`] : [])];
  return joinLines(chains.map((chain) => cmd`insert rule ${table} ${tableName} ${chain} ${isDns} accept`));
}

/**
 * Returns the table without policies. Pod-to-pod traffic must pass both egress and ingress, so each has its
 * own base chain: an accept ends only the current one. New connections are marked for the FlushBarrier.
 */
function baseTableScript({ table, address }: NftFamily, checksEveryPacket: boolean): CommandText {
  const exempt = checksEveryPacket
    ? cmd`ct state related accept; ct direction reply accept`
    : cmd`ct state established,related accept`;
  const mark = cmd`meta mark set meta mark or ${checkedMark}`;
  const unmark = cmd`meta mark and ${checkedMark} != 0 meta mark set meta mark xor ${checkedMark}`;
  return cmd`add table ${table} ${tableName}
delete table ${table} ${tableName}
table ${table} ${tableName} {
  comment "NetworkPolicies, written by drydock";
  map ingress-pods { type ${address} : verdict; }
  map egress-pods { type ${address} : verdict; }
  chain forward-egress {
    type filter hook forward priority 10;
    ${exempt}
    ${table} saddr vmap @egress-pods
  }
  chain forward-ingress {
    type filter hook forward priority 20;
    ${exempt}
    ${mark}
    ${table} daddr vmap @ingress-pods
  }
  chain input-egress {
    type filter hook input priority 10;
    ${exempt}
    ${mark}
    meta l4proto { icmp, ipv6-icmp } accept
    # Always allow a DNS server on the node. Otherwise a policy that allows DNS would have to list every node.
    th dport 53 accept
    ${table} saddr vmap @egress-pods
  }
  chain forward-unmark {
    type filter hook forward priority ${barrierPriority + 1};
    ${unmark}
  }
  chain input-unmark {
    type filter hook input priority ${barrierPriority + 1};
    ${unmark}
  }
}
`;
}

/**
 * Returns the base chains for replies. With an empty ruleset the kernel tracks no connections, and afterwards takes
 * whichever side sends first for the client. A packet that is new but no SYN must therefore also pass as a reply.
 */
function replyChainsScript({ table, address }: NftFamily): CommandText {
  const chain = (direction: CommandText, priority: number, pod: CommandText): CommandText =>
    cmd`table ${table} ${tableName} {
  map reply-${direction}-pods { type ${address} : verdict; }
  chain forward-reply-${direction} {
    type filter hook forward priority ${priority};
    ct state related accept
    ct direction reply ${table} ${pod} vmap @reply-${direction}-pods
    ct state new tcp flags & syn == 0 ${table} ${pod} vmap @reply-${direction}-pods
  }
}
`;
  return joinScripts([chain(cmd`egress`, 11, cmd`daddr`), chain(cmd`ingress`, 21, cmd`saddr`)]);
}
