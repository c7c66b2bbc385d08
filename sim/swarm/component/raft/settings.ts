import type { RandomStream } from '../../../engine/core/random-streams.ts';
import { countSchema, flagSchema, keysSchema, positiveSchema } from '../value-schemas.ts';

/** The usual weight of each move. */
const moveWeights = {
  deliver: 400,
  beginWrite: 150,
  endWrite: 160,
  tick: 110,
  propose: 58,
  read: 30,
  setAside: 12,
  bringBack: 12,
  proposeConfChange: 7,
  crash: 5,
  partition: 4,
  transfer: 8,
  reportUnreachable: 10,
  reportSnapshot: 10,
  forgetLeader: 3,
  campaign: 3,
  compact: 20,
};

export type Move = keyof typeof moveWeights;

/** No cluster makes progress without these moves, so every run has them. */
const essentialMoves: readonly string[] = ['deliver', 'beginWrite', 'endWrite', 'tick', 'propose'];

export interface RaftSettings {
  readonly voters: number;
  readonly learners: number;
  /** The members that start empty, and that a membership change can add. */
  readonly spares: number;
  /** A write ends at one in this many attempts. */
  readonly attemptsPerWrite: number;
  /** The ticks of one `tick` move. */
  readonly ticksPerMove: number;
  /** The share of messages that are lost, which is also the share that are duplicated. */
  readonly lossPercent: number;
  readonly weights: Readonly<Record<Move, number>>;
  /** The members' options, as src/raft/config.ts describes them. */
  readonly config: {
    readonly electionTicks: number;
    readonly preVote: boolean;
    readonly checkQuorum: boolean;
    readonly keepsElectionTimer: boolean;
    readonly asyncStorageWrites: boolean;
    readonly stepDownOnRemoval: boolean;
    readonly disableProposalForwarding: boolean;
    readonly maxSizePerMessageBytes: number;
    readonly inflightMessagesMax: number;
    readonly roundTicksMax?: number;
    readonly inflightBytesMax?: number;
    readonly committedBytesMax?: number;
    readonly uncommittedBytesMax?: number;
  };
}

const schemasOf = (keys: readonly string[], schema: object) =>
  Object.fromEntries(keys.map((key) => [key, schema]));

export const settingsSchema = {
  ...schemasOf(['voters', 'attemptsPerWrite', 'ticksPerMove'], positiveSchema),
  ...schemasOf(['learners', 'spares', 'lossPercent'], countSchema),
  weights: keysSchema({
    ...schemasOf(Object.keys(moveWeights), countSchema),
    ...schemasOf(essentialMoves, positiveSchema),
  }),
  config: keysSchema(
    {
      electionTicks: { ...positiveSchema, minimum: 2 },
      ...schemasOf(['preVote', 'checkQuorum', 'keepsElectionTimer', 'asyncStorageWrites'], flagSchema),
      ...schemasOf(['stepDownOnRemoval', 'disableProposalForwarding'], flagSchema),
      ...schemasOf(['maxSizePerMessageBytes', 'inflightMessagesMax'], positiveSchema),
    },
    schemasOf(
      ['roundTicksMax', 'inflightBytesMax', 'committedBytesMax', 'uncommittedBytesMax'],
      positiveSchema,
    ),
  ),
};

export function generateSettings(random: RandomStream): RaftSettings {
  const voters = random.pick([1, 2, 3, 3, 3, 4, 4, 5, 5, 6, 7]);
  const learners = random.pick([0, 0, 1, 2]);
  const electionTicks = random.pick([5, 5, 5, 10]);
  const maxSizePerMessageBytes = random.pick([1, 60, 1 << 20, 1 << 20]);
  // A move that is always present can mask a bug, and some bugs need one move several times in a row.
  const weights = Object.fromEntries(
    Object.entries(moveWeights).map(([move, weight]) => [
      move,
      weight * random.pick(essentialMoves.includes(move) ? [1] : [0, 1, 1, 4]),
    ]),
  ) as Record<Move, number>;
  // A log grows only if a round of messages takes less than an election timeout, which also depends on the size.
  weights.tick = Math.ceil((weights.tick * random.pick([0.5, 1, 3])) / Math.max(3, voters + learners));
  weights.proposeConfChange *= random.pick([1, 3]);
  return {
    voters,
    learners,
    spares: weights.proposeConfChange === 0 ? 0 : random.integer(4),
    attemptsPerWrite: random.pick([1, 1, 4, 10]),
    ticksPerMove: random.pick([1, 1, 2, 5]),
    lossPercent: random.pick([0, 3, 10, 10]),
    weights,
    config: {
      electionTicks,
      preVote: random.chance(0.5),
      checkQuorum: random.chance(0.5),
      keepsElectionTimer: random.chance(0.3),
      asyncStorageWrites: random.chance(0.7),
      stepDownOnRemoval: random.chance(0.75),
      disableProposalForwarding: random.chance(0.2),
      maxSizePerMessageBytes,
      inflightMessagesMax: random.pick([1, 2, 64, 64]),
      ...(random.chance(0.3) && { roundTicksMax: electionTicks }),
      ...(random.chance(0.3) && { inflightBytesMax: maxSizePerMessageBytes + 40 }),
      ...(random.chance(0.3) && { committedBytesMax: 40 }),
      ...(random.chance(0.3) && { uncommittedBytesMax: 20 }),
    },
  };
}
