/**
 * The commands that delay, limit or drop the packets of one network namespace.
 *
 * An nftables rule takes a packet that is about to leave a device, and sends it through a line. The line holds it, and
 * returns it to that device. A bit of the packet's mark makes it pass each stage only once.
 *
 * Invariants:
 * - A line never reorders packets, as in simulation.
 * - A script can run again. It keeps the lines that exist, so that the packets in them still arrive.
 */

import { faultTable } from '../../test-hosts/host-faults.ts';

/** What happens to the packets of a stage. */
export interface Shape {
  /** Each packet's delay is uniform in this range. */
  readonly latencyMillis: readonly [low: number, high: number];
  /** Infinity if there is no limit. */
  readonly bytesPerSecond: number;
  /** The probability that a packet is lost. */
  readonly loss: number;
}

export interface Stage {
  /** Identifies the stage's line in its namespace. */
  readonly key: string;
  readonly device: string;
  /** Below `slotsMax`. Two stages have the same slot only if no packet passes both. */
  readonly slot: number;
  /** An nftables expression that selects packets at the device. By default, all are selected. */
  readonly atDevice?: string;
  /** Selects packets instead before their source is translated, when both of their addresses are those of pods. */
  readonly beforeNat?: string;
  readonly shape: Shape;
}

/** `netem` and `tbf` are queueing disciplines on a veth pair. `relay` is a VXLAN device that leads to delay-relay.ts. */
export type LineKind = 'netem' | 'tbf' | 'relay';

export interface Line {
  readonly kind: LineKind;
  /** Unique in the run. */
  readonly id: number;
  readonly device: string;
}

/** The queueing disciplines that the kernel has. */
export interface Disciplines {
  readonly netem: boolean;
  readonly tbf: boolean;
}

/** The marks of the proxy and of host ports begin at bit 13. */
export const slotsMax = 13;
/** The address to which a VXLAN line sends. It must not be local, or the kernel would bypass the relay's socket. */
export const relayRemote = '169.254.0.2';
export const vxlanPort = 4789;

const [queueMillisMax, queueBytesMin] = [500, 65_536];
const netemPacketsMax = 100_000;
/** netem keeps packets in order only if it has a rate. */
const unlimitedBitsPerSecond = 100e9;
const lossScale = 1_000_000;
const lineMtu = 9000;

/** Returns how many bytes may wait behind a bandwidth limit. Further packets are dropped. */
export function queueBytesOf({ bytesPerSecond }: Shape): number {
  return Math.max(queueBytesMin, Math.ceil((bytesPerSecond * queueMillisMax) / 1000));
}

/** Returns undefined for a shape that holds no packet. */
export function lineKindOf(shape: Shape, { netem, tbf }: Disciplines): LineKind | undefined {
  const isDelayed = shape.latencyMillis[1] > 0;
  if (shape.loss >= 1 || (!isDelayed && shape.bytesPerSecond === Infinity)) return undefined;
  if (!isDelayed && tbf) return 'tbf';
  return netem ? 'netem' : 'relay';
}

/**
 * Returns the script that makes `stages` the only ones. `lines` are all that the namespace has had. For a line of the kind
 * `relay`, file descriptor 3 must be the relay's network namespace.
 */
export function shapingScript(
  stages: readonly (readonly [Stage, Line | undefined])[],
  lines: readonly Line[],
): string {
  const devices = Map.groupBy(stages, ([{ device }]) => device);
  const marking = new Set(
    stages.flatMap(([{ beforeNat, slot }]) =>
      beforeNat === undefined ? [] : `${beforeNat} meta mark set meta mark | ${1 << slot}`,
    ),
  );
  const chains = [
    ...[...devices].map(([device, own]) =>
      chain(
        `from-${device}`,
        `egress device "${device}" priority 0`,
        own.flatMap(([stage, line]) => stageRules(stage, line)),
      ),
    ),
    ...lines.map((line) =>
      chain(`line-${line.id}`, `ingress device "${endOf(line)}" priority 0`, [
        `meta protocol ip fwd to "${line.device}"`,
      ]),
    ),
  ];
  return [
    ...lines.map(creation),
    ...stages.flatMap(([{ shape }, line]) => (line === undefined ? [] : discipline(line, shape))),
    "nft -f - <<'END'",
    ...table('netdev', chains),
    ...table('ip', marking.size === 0 ? [] : [chain('marking', 'postrouting priority 50', [...marking])]),
    'END',
  ].join('\n');
}

function stageRules({ slot, atDevice = '', beforeNat, shape }: Stage, line: Line | undefined): string[] {
  const bit = 1 << slot;
  const selected = `meta protocol ip ${atDevice} meta mark & ${bit} == ${beforeNat === undefined ? 0 : bit}`;
  const chance =
    shape.loss < 1 ? `numgen random mod ${lossScale} < ${Math.round(shape.loss * lossScale)} ` : '';
  return [
    ...(shape.loss > 0 ? [`${selected} ${chance}drop`] : []),
    `${selected} meta mark set meta mark ^ ${bit}${line === undefined ? '' : ` fwd to "${startOf(line)}"`}`,
  ];
}

function creation(line: Line): string {
  const [start, end] = [startOf(line), endOf(line)];
  // With `gbp`, the VXLAN header carries the packet's mark.
  const add =
    line.kind === 'relay'
      ? `nsenter --net=/proc/self/fd/3 ip link add ${start} netns $$ mtu ${lineMtu} type vxlan id ${line.id} remote ${relayRemote} srcport ${vxlanPort} ${vxlanPort + 1} dstport ${vxlanPort} nolearning noudpcsum gbp`
      : `ip link add ${start} mtu ${lineMtu} type veth peer name ${end} mtu ${lineMtu}`;
  const up = [...new Set([start, end])].map((name) => `ip link set ${name} up`);
  return `grep -q '^ *${start}:' /proc/net/dev || { ${[add, ...up].join('; ')}; }`;
}

function discipline(line: Line, shape: Shape): readonly string[] {
  const { latencyMillis, bytesPerSecond } = shape;
  const [low, high] = latencyMillis;
  const rate = `rate ${Math.ceil(Math.min(8 * bytesPerSecond, unlimitedBitsPerSecond))}bit`;
  const replace = `tc qdisc replace dev ${startOf(line)} root`;
  switch (line.kind) {
    case 'relay':
      return [];
    case 'tbf': {
      // The bucket holds a packet, or what one tick of a slow kernel timer sends.
      const burst = Math.max(1600, Math.ceil(bytesPerSecond / 100));
      return [`${replace} tbf ${rate} burst ${burst} limit ${queueBytesOf(shape)}`];
    }
    case 'netem': {
      const [mean, jitter] = [(high + low) / 2, (high - low) / 2].map((millis) => Math.round(1000 * millis));
      // The limit of netem includes the packets that it delays.
      const packets = Math.ceil((queueBytesOf(shape) + (bytesPerSecond * high) / 1000) / 1500);
      return [
        `${replace} netem limit ${Math.min(packets, netemPacketsMax)} delay ${mean}us ${jitter}us ${rate}`,
      ];
    }
  }
}

function startOf({ id }: Line): string {
  return `fault${id}`;
}

function endOf(line: Line): string {
  return line.kind === 'relay' ? startOf(line) : `${startOf(line)}end`;
}

function chain(name: string, hook: string, rules: readonly string[]): string {
  return [`chain ${name} {`, `type filter hook ${hook};`, ...rules, '}'].join('\n');
}

function table(family: string, chains: readonly string[]): readonly string[] {
  const name = `table ${family} ${faultTable}`;
  return [name, `delete ${name}`, ...(chains.length === 0 ? [] : [`${name} {`, ...chains, '}'])];
}
