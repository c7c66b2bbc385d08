import { Member } from '../../../src/etcd/member/member.ts';
import { defaultWalDirectory } from '../../../src/etcd/storage/durable-log.ts';
import { storeDirectory } from '../../cluster/store-hosts.ts';
import { either, type Schema } from '../../cluster/input/schema.ts';
import type { DiskFaults } from '../../engine/disk/host-disk.ts';
import {
  damageNewestFrame,
  hasOtherDamage,
  logDamageKinds,
  type LogDamageKind,
} from '../../engine/disk/log-damage.ts';
import type { Host } from '../../engine/host.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  hostsOf,
  supportedOnHosts,
  rolesOf,
  rolesSchema,
  type PartlyPortableAction,
  type SimulationContext,
  type Roles,
} from './action.ts';
import {
  bytesRangeSchema,
  sampleBytes,
  sampleMillis,
  stepRandom,
  sampleFraction,
  durationRangeSchema,
  percentRangeSchema,
} from '../../cluster/input/ranges.ts';
import { allEffects, pendingEffect, type Effect } from '../effects.ts';
import type { FaultKind } from '../../engine/core/fault-hits.ts';
import { skippedByLimits } from './fault-limits.ts';
import { diskFault } from './footprint.ts';
import { inParts, insideHosts } from './fault.ts';

interface DiskFault {
  readonly host: Roles;
  readonly 'slow-read'?: string;
  readonly 'slow-write'?: string;
  readonly 'slow-sync'?: string;
  readonly stall?: string;
  readonly full?: boolean;
  readonly room?: string;
  readonly 'read-error'?: string;
  readonly 'write-error'?: string;
  readonly 'sync-error'?: string;
  readonly 'read-rot'?: string;
  readonly misdirect?: string;
  readonly rot?: string;
  readonly 'damage-log'?: LogDamageKind;
}

const errorSchema: Schema = either(
  { const: 'once' },
  { const: 'once' },
  { ...percentRangeSchema, description: 'a percentage such as 10%, or once' },
);

/**
 * Injects disk faults, which last until they are cleared.
 *
 * - `slow-read`, `slow-write`, `slow-sync: 2s` add latency to each operation; `0s` removes it.
 * - `stall: 5s` blocks all operations for that time.
 * - `full: true` leaves no free space, `room: 64KiB` leaves that much, and `full: false` removes the limit.
 * - `read-error`, `write-error`, `sync-error: 10%` set the probability of EIO; `once` fails only the next
 *   one.
 * - `read-rot: 1%` sets the probability that a read returns a flipped bit.
 * - `misdirect: 1%` sets the probability that a sync writes a sector to the wrong place.
 * - `rot: any` flips one bit now, in any file or in one whose path contains the given text.
 * - `damage-log: bit`, `bytes` or `sector` kills the process, and damages the newest write in its member's log.
 */
export const disk: PartlyPortableAction<DiskFault> = {
  name: 'disk',
  ...diskFault,
  schema: {
    type: 'object',
    description: '{host: leader, slow-sync: 2s}, {host: leader, full: true} or both',
    properties: {
      host: rolesSchema,
      'slow-read': durationRangeSchema,
      'slow-write': durationRangeSchema,
      'slow-sync': durationRangeSchema,
      stall: durationRangeSchema,
      full: { type: 'boolean' },
      room: bytesRangeSchema,
      'read-error': errorSchema,
      'write-error': errorSchema,
      'sync-error': errorSchema,
      'read-rot': percentRangeSchema,
      misdirect: percentRangeSchema,
      rot: { type: 'string', minLength: 1, description: 'any, or a path substring such as wal' },
      'damage-log': { enum: [...logDamageKinds] },
    },
    required: ['host'],
    minProperties: 2,
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host),
  check({ full, room }) {
    return full !== undefined && room !== undefined ? 'sets both full and room; remove one' : undefined;
  },
  real: {
    needs: () => ['disk'],
    problem(value, deployment) {
      const { host: _, full: _full, ...others } = value;
      const [other] = Object.keys(others);
      return other === undefined
        ? supportedOnHosts.problem(value, deployment)
        : `sets ${other}, but real hosts support only full; remove it`;
    },
    perform(value, context) {
      const { host, full = false } = value;
      const hosts = hostsOf(host, context);
      for (const each of hosts) each.setDiskFull(full);
      const fault = inParts(
        () => hosts.filter(({ isDiskFull }) => isDiskFull === true),
        ({ name }) => name,
        (each) => each.setDiskFull(false),
      );
      return { hosts, effect: true, isHarmless: !full, faults: [fault] };
    },
  },
  perform(value, context) {
    const fault = value;
    const random = stepRandom('disk', value, context);
    const hosts = hostsOf(fault.host, context);
    const { effect, isHarmless } = watchEffect(fault, hosts);
    const exhaustion = watchExhaustion(fault, hosts, context);
    const wasSkipped = context.world.hits.watch('skipped-by-limits');
    for (const host of hosts) {
      slowDown(fault, host, context, random);
      fill(fault, host, random);
      injectErrors(fault, host.disk.faults, random);
      corrupt(fault, host, context, random);
      if (fault['damage-log'] !== undefined) damageLog(fault['damage-log'], host, context);
    }
    return {
      hosts,
      effect: wasSkipped() ? skippedByLimits : allEffects([exhaustion, effect]),
      isHarmless,
      faults: [insideHosts(context.world, hosts)],
    };
  },
};

/** The kind of hit that each key causes. */
const hitKinds: Readonly<Record<Exclude<keyof DiskFault, 'host'>, FaultKind>> = {
  'slow-read': 'disk-slow',
  'slow-write': 'disk-slow',
  'slow-sync': 'sync-slow',
  stall: 'disk-stalled',
  full: 'disk-full',
  room: 'disk-full',
  'read-error': 'read-error',
  'write-error': 'write-error',
  'sync-error': 'sync-error',
  'read-rot': 'read-rot',
  misdirect: 'write-misdirected',
  rot: 'rot',
  'damage-log': 'log-damaged',
};

/** Each key must affect an operation on one of the disks, or end a fault that has done so. */
function watchEffect(fault: DiskFault, hosts: readonly Host[]): { effect: Effect; isHarmless: boolean } {
  const { host: _, ...keys } = fault;
  const effects = Object.entries(keys).map(([key, value]): Effect => {
    const kind = hitKinds[key as keyof typeof keys];
    if (endsFault(value))
      return hosts.some((host) => host.disk.hits.count(kind) > 0) || `\`${key}\` had no fault to end`;
    const watches = hosts.map((host) => host.disk.hits.watch(kind));
    return () => watches.some((wasHit) => wasHit()) || `\`${key}\` affected no disk operation`;
  });
  return { effect: allEffects(effects), isHarmless: Object.values(keys).every(endsFault) };
}

/** A member ignores a failure to preallocate space, so a full disk affects it only once its log cannot grow. */
function watchExhaustion(
  { full, room }: DiskFault,
  hosts: readonly Host[],
  { store }: SimulationContext,
): Effect {
  if (full !== true && room === undefined) return true;
  const members = hosts.map((host) => store.member(host));
  if (!members.every((member) => member instanceof Member)) return true;
  const { effect, occur } = pendingEffect(
    'the log still had preallocated space; write more, or set `segment-bytes: 20000` in cluster',
  );
  for (const { failed } of members) void failed.then(occur);
  return effect;
}

function endsFault(value: string | boolean): boolean {
  return /^(false|0(m?s|%))$/.test(String(value));
}

function slowDown(
  fault: DiskFault,
  { disk: { faults } }: Host,
  context: SimulationContext,
  random: RandomStream,
): void {
  const { 'slow-read': read, 'slow-write': write, 'slow-sync': sync, stall } = fault;
  if (read !== undefined) faults.slowReadMillis = sampleMillis(read, random);
  if (write !== undefined) faults.slowWriteMillis = sampleMillis(write, random);
  if (sync !== undefined) faults.slowSyncMillis = sampleMillis(sync, random);
  if (stall !== undefined) faults.stalledUntilMillis = context.world.now + sampleMillis(stall, random);
}

function fill({ full, room }: DiskFault, host: Host, random: RandomStream): void {
  const { faults, usedBytes } = host.disk;
  if (full !== undefined) host.setDiskFull(full);
  if (room !== undefined) faults.capacityBytes = usedBytes + sampleBytes(room, random);
}

function injectErrors(fault: DiskFault, faults: DiskFaults, random: RandomStream): void {
  const { 'read-error': read, 'write-error': write, 'sync-error': sync } = fault;
  if (read === 'once') faults.failReads = 1;
  else if (read !== undefined) faults.readErrorProbability = sampleFraction(read, random);
  if (write === 'once') faults.failWrites = 1;
  else if (write !== undefined) faults.writeErrorProbability = sampleFraction(write, random);
  if (sync === 'once') faults.failSyncs = 1;
  else if (sync !== undefined) faults.syncErrorProbability = sampleFraction(sync, random);
}

/** Applies the faults that destroy data, if the fault atlas allows them. */
function corrupt(
  fault: DiskFault,
  host: Host,
  { world: { atlas } }: SimulationContext,
  random: RandomStream,
): void {
  const { 'read-rot': readRot, misdirect, rot } = fault;
  const { faults } = host.disk;
  if (readRot === undefined && misdirect === undefined && rot === undefined) return;
  if (!atlas.mayDamage(host)) return;
  faults.corruptsTails = atlas.isUnlimited;
  if (readRot !== undefined) faults.readRotProbability = sampleFraction(readRot, random);
  if (misdirect !== undefined) faults.misdirectProbability = sampleFraction(misdirect, random);
  if (rot !== undefined) host.disk.rot(rot === 'any' ? '' : rot, !atlas.isUnlimited);
}

function damageLog(
  kind: LogDamageKind,
  host: Host,
  { world: { atlas }, store, facts }: SimulationContext,
): void {
  // Other damage may have hit the persist record, without which the member cannot notice this one.
  if (hasOtherDamage(host.disk) || !atlas.mayDamage(host)) return;
  // A member that is still starting has not yet replaced a record that a power loss has outdated.
  const isRecordCurrent = store.member(host) !== undefined;
  host.kill();
  if (!damageNewestFrame(host.disk, defaultWalDirectory(storeDirectory), kind, isRecordCurrent)) return;
  const member = store.latestIdOf(host);
  if (member !== undefined) facts.emit({ type: 'log-damaged', member });
}
