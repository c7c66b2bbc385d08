import type { RawStep } from '../scenario/read-timeline.ts';
import type { RandomStream } from '../engine/core/random-streams.ts';
import { formatMillis } from '../scenario/scenario-text.ts';

/** The inputs for generating one fault. */
export interface SwarmContext {
  readonly random: RandomStream;
  /** The server names: `server-1`, `server-2` and so on. */
  readonly servers: readonly string[];
  /** The fault's start, in virtual milliseconds since the start of the run. */
  readonly atMillis: number;
  /** The store's election timeout. Defaults to that of `drydock server`. */
  readonly electionMillis?: number;
}

/**
 * A kind of fault that the swarm can generate, as timeline steps that may include its recovery. `name` seeds
 * its random stream, so renaming it changes the scenarios of all seeds that use it.
 */
export interface SwarmFault {
  readonly name: string;
  /** Whether the fault can destroy durable data. */
  readonly destroysData?: true;
  generate(context: SwarmContext): readonly RawStep[];
}

/** Picks a random server or the leader. The leader is favoured because its faults have more effect. */
export function pickHost({ random, servers }: SwarmContext): string {
  return random.chance(0.3) ? 'leader' : random.pick(servers);
}

export function pickPair({ random, servers }: SwarmContext): readonly [string, string] {
  const first = random.pick(servers);
  const others = servers.filter((name) => name !== first);
  return [first, others.length === 0 ? first : random.pick(others)];
}

/** Returns a step at `atMillis` that is skipped if it cannot be performed. */
export function step(atMillis: number, action: Readonly<Record<string, unknown>>): RawStep {
  return { at: formatMillis(atMillis), ...action, else: 'skip' };
}
