import { must } from '../../base/assert.ts';
import type { CoreOptions, Input } from '../core.ts';
import { createCore, type ClusterCore } from '../create-core.ts';
import type { PolicySource, Profile } from '../framework.ts';
import type { AdmissionSettings } from '../jobs/admission/job-admission.ts';

/**
 * Version 2 adds `version` and `admission` to TermStart. Version 3 adds retries for preemption, and version 4 those after
 * each observed binding, and of gangs after the first node or a changed claim. Version 5 adds the input
 * `eviction-failed`, version 6 the nodes' usage and storage capacity, and version 7 the nodes that extenders receive for
 * a gang.
 */
export const recordingVersion = 7;

/** One line of a recording, which holds all inputs of a scheduler in order, and its decisions. */
export type RecordedLine = TermStart | Input | Choice;

/** Marks the start of a leadership term, with an empty core. */
export interface TermStart {
  readonly type: 'begun';
  /** Absent in version 1. */
  readonly version?: number;
  readonly seed: number;
  readonly admission?: AdmissionSettings;
}

/** The decision for one pod. */
export interface Choice {
  readonly type: 'chosen';
  readonly pod: string;
  /** The selected node, or null if none was feasible. */
  readonly node: string | null;
}

/**
 * A recorded decision (`first`) and its replay (`second`), which is undefined if the replay had no pod to
 * schedule.
 */
export interface ReplayedChoice {
  readonly first: Choice;
  readonly second: Choice | undefined;
}

export interface ReplayerOptions extends Omit<CoreOptions, 'seed' | 'onDecision'> {
  /** The policy of `default-scheduler`, in place of `profiles`. Each recorded term creates it with fresh state. */
  readonly policy?: PolicySource | undefined;
}

/**
 * Replays a recording through a new core. With the same options and release it reproduces the decisions.
 * Otherwise it shows what would have been decided at each point of the same history.
 */
export class RecordingReplayer {
  readonly #options: ReplayerOptions;
  #core: ClusterCore | undefined;
  #profile: Profile | undefined;
  #choices: Choice[] = [];
  #awaitsExtenders = false;

  constructor(options: ReplayerOptions) {
    this.#options = options;
  }

  replay(line: RecordedLine): ReplayedChoice | undefined {
    if (line.type === 'chosen') return { first: line, second: this.#choices.shift() };
    if (line.type === 'begun') {
      this.#choices = [];
      this.#awaitsExtenders = false;
      const onDecision: CoreOptions['onDecision'] = ({ pod, node }) =>
        void this.#choices.push({ type: 'chosen', pod, node });
      this.#profile?.dispose?.();
      this.#profile = this.#options.policy?.create();
      const profiles =
        this.#profile === undefined
          ? this.#options.profiles
          : new Map([['default-scheduler', this.#profile]]);
      this.#core = createCore({
        ...this.#options,
        ...line.admission,
        profiles,
        seed: line.seed,
        onDecision,
      });
      return undefined;
    }
    // A different policy may not have called the extenders where the recorded one did.
    if (line.type === 'extended' && !this.#awaitsExtenders) return undefined;
    // Discard unmatched decisions, so that they are not paired with a later record.
    this.#choices = [];
    const actions = must(this.#core, 'a recording must start with a `begun` record').step(line);
    if (line.type === 'extended') this.#awaitsExtenders = false;
    if (actions.some(({ type }) => type === 'ask')) this.#awaitsExtenders = true;
    return undefined;
  }
}
