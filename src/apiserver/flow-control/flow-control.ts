import type { ApiObject } from '../../api/types/meta.ts';
import { compareStrings } from '../../base/order.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Attributes } from '../authorization/authorizer.ts';
import { mirrorCache } from '../watch/cache-mirror.ts';
import type { Registries } from '../registry/registries.ts';
import type { Seat } from './fair-queues.ts';
import { distinguisherOf, schemaMatches } from './flow-schema.ts';
import type { FlowSchema } from './flow-schema.ts';
import { PriorityLevels } from './priority-levels.ts';
import type { PriorityLevel } from './priority-levels.ts';

/**
 * flow-control/: who is served when there is more to do than can be done (API Priority and Fairness). A FlowSchema says which
 * priority level a request has; the level has seats, and queues before them.
 *
 * Boundary: knows a request by its attributes, and gives it a seat or turns it away.
 *
 * Invariants
 *   F1  At most as many requests of a level are served at once as it has seats; exempt ones are not counted.
 *   F2  Who waits longer than the patience, or finds his queue full, hears 429 and when to come again.
 *   F3  A level lends what it does not use, never more than it says, and has it back within `adjustmentMillis`.
 *   F4  Of flows whose requests wait, a turn of the event loop begins one request or answers one. Nobody else is held back: who has not
 *       flooded the server waits for one piece of work, not for as many as there are seats. Where more than one are answered out of
 *       turn, the next turn does as many pieces.
 */
export interface Admitted {
  /** Names the schema and the level, on every answer. */
  readonly headers: Readonly<Record<string, string>>;
  /** undefined: there was none. */
  readonly seat: Seat | undefined;
}

const group = 'flowcontrol.apiserver.k8s.io';
const adjustmentMillis = 10_000;

export class FlowControl {
  readonly #clock: Clock;
  readonly #patienceMillis: number;
  readonly #schemas = new Map<string, FlowSchema>();
  readonly #objects = new Map<string, PriorityLevel>();
  readonly #levels: PriorityLevels;
  /** By precedence. */
  #ordered: readonly FlowSchema[] = [];

  constructor(clock: Clock, options: { readonly seats: number; readonly patienceMillis: number }) {
    this.#clock = clock;
    this.#levels = new PriorityLevels(clock, options.seats);
    this.#patienceMillis = options.patienceMillis;
  }

  /** Follows the schemas and levels from now on. */
  start(registries: Registries): void {
    const follow = <T extends ApiObject>(
      resource: string,
      kept: Map<string, T>,
      changed: () => void,
    ): void => {
      const found = registries.find(group, 'v1', resource);
      if (found === undefined) return;
      mirrorCache(registries.of(found), {
        reset: () => kept.clear(),
        changed(current, previous) {
          if (current !== undefined) kept.set(current.metadata.name, current as T);
          else if (previous !== undefined) kept.delete(previous.metadata.name);
          changed();
        },
      });
    };
    follow('flowschemas', this.#schemas, () => this.#order());
    follow('prioritylevelconfigurations', this.#objects, () => {
      this.#levels.configure([...this.#objects.values()]);
      this.#order();
    });
  }

  /** Lends seats from level to level until the signal. */
  async run(signal: AbortSignal): Promise<void> {
    while (await this.#clock.sleep(adjustmentMillis, signal)) this.#levels.lend();
  }

  /** undefined while nothing is known yet: then nobody is limited. */
  async admit(attributes: Attributes): Promise<Admitted | undefined> {
    const schema = this.#ordered.find((one) => schemaMatches(one, attributes));
    const level = schema && this.#levels.get(schema.spec.priorityLevelConfiguration.name);
    if (schema === undefined || level === undefined) return undefined;
    const headers = {
      'x-kubernetes-pf-flowschema-uid': schema.metadata.uid,
      'x-kubernetes-pf-prioritylevel-uid': level.object.metadata.uid,
    };
    const flow = `${schema.metadata.name}\n${distinguisherOf(schema, attributes)}`;
    return { headers, seat: await level.enter(flow, this.#patienceMillis) };
  }

  #order(): void {
    // A schema whose level is missing counts for nothing.
    this.#ordered = [...this.#schemas.values()]
      .filter(({ spec }) => this.#levels.get(spec.priorityLevelConfiguration.name) !== undefined)
      .toSorted(
        (a, b) =>
          a.spec.matchingPrecedence - b.spec.matchingPrecedence ||
          compareStrings(a.metadata.name, b.metadata.name),
      );
  }
}
