/** Reads `cluster.api-server` and `cluster.leader-election`. */

import { retryJitter, type LeaderElectionTiming } from '../../src/client/leader-elector.ts';
import { amountOf, quantitySchema } from '../cluster/input/ranges.ts';
import {
  durationMillis,
  durationSchema,
  objectSchema,
  type Report,
  type ValueOf,
} from '../cluster/input/schema.ts';
import type { ApiCapacity } from '../cluster/load/api-capacity.ts';
import { secondsText } from '../engine/core/seconds-text.ts';

export type RawApiServer = ValueOf<typeof apiServerSchema>;

export const apiServerSchema = objectSchema({
  cpus: { type: 'integer', minimum: 1 },
  'request-cost': durationSchema,
  'list-cost-per-kib': durationSchema,
  'max-requests-inflight': { type: 'integer', minimum: 1 },
  memory: quantitySchema('8Gi'),
  'list-memory-per-kib': quantitySchema('1Mi'),
  'stored-memory-per-kib': quantitySchema('1Mi'),
  restart: durationSchema,
});

export function readApiCapacity(raw: RawApiServer, report: Report): ApiCapacity {
  for (const key of ['list-memory-per-kib', 'stored-memory-per-kib', 'restart'])
    if (key in raw && raw.memory === undefined)
      report(['cluster', 'api-server', key], ' has no effect; add `memory`');
  if (raw.memory !== undefined && (raw['list-memory-per-kib'] ?? raw['stored-memory-per-kib']) === undefined)
    report(
      ['cluster', 'api-server', 'memory'],
      ' has no effect; add `list-memory-per-kib` or `stored-memory-per-kib`',
    );
  return {
    cpus: raw.cpus ?? 1,
    requestMillis: durationMillis(raw['request-cost'] ?? '1ms'),
    listMillisPerKib: durationMillis(raw['list-cost-per-kib'] ?? '1ms'),
    seats: raw['max-requests-inflight'],
    memory:
      raw.memory === undefined
        ? undefined
        : {
            bytes: amountOf(raw.memory),
            listBytesPerKib: amountOf(raw['list-memory-per-kib'] ?? 0),
            storedBytesPerKib: amountOf(raw['stored-memory-per-kib'] ?? 0),
            restartMillis: durationMillis(raw.restart ?? '10s'),
          },
  };
}

const electionKeys = ['lease-duration', 'renew-deadline', 'retry-period'] as const;
/** With shorter or longer durations, a run would take too many events. */
const electionMillis = { least: 10, most: 3_600_000 };

export type RawLeaderElection = Readonly<Partial<Record<(typeof electionKeys)[number], string>>>;

export const leaderElectionSchema = objectSchema(
  Object.fromEntries(electionKeys.map((key) => [key, durationSchema])),
);

/** Validates the durations as client-go does. Those that are omitted come from `defaults`. */
export function readLeaderElection(
  raw: RawLeaderElection,
  defaults: LeaderElectionTiming,
  report: Report,
): LeaderElectionTiming {
  const path = ['cluster', 'leader-election'];
  const read = (key: keyof RawLeaderElection): number | undefined => {
    const text = raw[key];
    if (text === undefined) return undefined;
    const millis = durationMillis(text);
    if (millis < electionMillis.least || millis > electionMillis.most)
      report([...path, key], ` is ${text}; expected a duration from 10ms to 1h`);
    return millis;
  };
  const leaseDurationMillis = read('lease-duration') ?? defaults.leaseDurationMillis;
  const renewDeadlineMillis = read('renew-deadline') ?? defaults.renewDeadlineMillis;
  const retryPeriodMillis = read('retry-period') ?? defaults.retryPeriodMillis;
  const deadline = `renew-deadline (${secondsText(renewDeadlineMillis)})`;
  if (leaseDurationMillis <= renewDeadlineMillis)
    report(path, `: lease-duration (${secondsText(leaseDurationMillis)}) must be greater than ${deadline}`);
  if (renewDeadlineMillis <= retryPeriodMillis * retryJitter)
    report(
      path,
      `: ${deadline} must be greater than ${retryJitter} times retry-period (${secondsText(retryPeriodMillis)})`,
    );
  return { leaseDurationMillis, renewDeadlineMillis, retryPeriodMillis };
}
