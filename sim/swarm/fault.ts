import type { RawStep } from '../scenario/read-timeline.ts';
import type { RandomStream } from '../core/random-streams.ts';

/** The inputs for generating one fault. */
export interface SwarmStage {
  readonly random: RandomStream;
  /** The server names: `server-1`, `server-2` and so on. */
  readonly servers: readonly string[];
  /** The fault's start, in virtual milliseconds since the start of the run. */
  readonly atMillis: number;
}

/**
 * A kind of fault that the swarm can generate, as timeline steps that may include its recovery. `name` seeds
 * its random stream, so renaming it changes the scenarios of all seeds that use it.
 */
export interface SwarmFault {
  readonly name: string;
  /** Whether the fault can destroy durable data. */
  readonly destroys?: true;
  draw(stage: SwarmStage): readonly RawStep[];
}

/** Picks a random server or the leader. The leader is favoured because its faults have more effect. */
export function drawHost({ random, servers }: SwarmStage): string {
  return random.chance(0.3) ? 'leader' : random.pick(servers);
}

export function drawPair({ random, servers }: SwarmStage): readonly [string, string] {
  const first = random.pick(servers);
  const others = servers.filter((name) => name !== first);
  return [first, others.length === 0 ? first : random.pick(others)];
}

/** Formats a time or duration in the timeline's syntax. */
export function moment(millis: number): string {
  return `${Math.round(millis)}ms`;
}

/** Returns a step at `atMillis` that is skipped if it cannot be performed. */
export function step(atMillis: number, action: Readonly<Record<string, unknown>>): RawStep {
  return { at: moment(atMillis), ...action, else: 'skip' };
}
