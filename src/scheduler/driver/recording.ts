import { must } from '../../base/assert.ts';
import { SchedulerCore, type CoreOptions, type Input } from '../core.ts';

/** A line of a recording: all that a scheduler heard, in order, and what it decided. */
export type RecordedLine = TermBegun | Input | Choice;

/** A core that knows nothing yet. */
export interface TermBegun {
  readonly type: 'begun';
  readonly seed: number;
}

/** What became of one pod. */
export interface Choice {
  readonly type: 'chosen';
  readonly pod: string;
  /** null: no node suited. */
  readonly node: string | null;
}

/** One decision, and what this core makes of the same moment; undefined: it had no pod to decide on. */
export interface SecondChoice {
  readonly first: Choice;
  readonly second: Choice | undefined;
}

/**
 * Has a core hear what another one heard. With the same options it decides the same; with others it tells what would have
 * been chosen at each moment of the same history.
 */
export class Rehearing {
  readonly #options: Omit<CoreOptions, 'seed' | 'onDecision'>;
  #core: SchedulerCore | undefined;
  #choices: Choice[] = [];
  #isAsking = false;

  constructor(options: Omit<CoreOptions, 'seed' | 'onDecision'>) {
    this.#options = options;
  }

  hear(line: RecordedLine): SecondChoice | undefined {
    if (line.type === 'chosen') return { first: line, second: this.#choices.shift() };
    if (line.type === 'begun') {
      this.#choices = [];
      this.#isAsking = false;
      const onDecision: CoreOptions['onDecision'] = ({ pod, node }) =>
        void this.#choices.push({ type: 'chosen', pod, node });
      this.#core = new SchedulerCore({ ...this.#options, seed: line.seed, onDecision });
      return undefined;
    }
    // Another policy may not have asked where the first one did.
    if (line.type === 'extended' && !this.#isAsking) return undefined;
    // What else was not chosen then belongs to no later moment.
    this.#choices = [];
    const actions = must(this.#core, 'a recording begins with a term').step(line);
    if (line.type === 'extended') this.#isAsking = false;
    if (actions.some(({ type }) => type === 'ask')) this.#isAsking = true;
    return undefined;
  }
}
