import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type {
  Checker,
  ControllerFact,
  FactType,
  Observation,
  Violation,
} from '../../../cluster/observations.ts';

type Step<T> = Extract<ControllerFact['step'], { type: T }>;

/** Checks the informer and the work queue of the `api` workload's controller against the store and a model. */
export class InformerRules implements Checker {
  readonly name = 'informer-rules';
  readonly factTypes: readonly FactType[] = ['controller-stepped'];
  exercised = false;
  /** The objects according to the notifications, by name. */
  readonly #notified = new Map<string, ApiObject>();
  /** By when each queued key must be available to a worker. */
  readonly #due = new Map<string, number>();
  readonly #processing = new Set<string>();
  #polledAtMillis = -Infinity;

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type !== 'controller-stepped') return undefined;
    const message = this.#check(fact, state);
    return message === undefined ? undefined : { checker: this.name, atMillis: fact.atMillis, message };
  }

  #check({ step, clockMillis }: ControllerFact, state: ClusterState): string | undefined {
    switch (step.type) {
      case 'cached':
        return this.#checkCache(step, state);
      case 'notified':
        return this.#checkNotification(step);
      case 'queued':
        this.#due.set(
          step.key,
          Math.min(this.#due.get(step.key) ?? Infinity, clockMillis + step.delayMillis),
        );
        return undefined;
      case 'started':
        if (this.#processing.has(step.key)) return `the work queue gave ${step.key} to two workers at once`;
        this.#processing.add(step.key);
        this.#due.delete(step.key);
        return undefined;
      case 'finished':
        this.#processing.delete(step.key);
        return undefined;
      case 'polled': {
        const [lost] = [...this.#due].find(([, dueMillis]) => dueMillis < this.#polledAtMillis) ?? [];
        this.#polledAtMillis = clockMillis;
        return lost !== undefined && this.#processing.size === 0
          ? `the work queue has not delivered ${lost} although its workers are idle`
          : undefined;
      }
    }
  }

  #checkNotification({ key, before, after }: Step<'notified'>): string | undefined {
    const known = this.#notified.get(key);
    if (after === undefined) this.#notified.delete(key);
    else this.#notified.set(key, after);
    const follows = after === undefined ? known?.metadata.uid === before?.metadata.uid : known === before;
    if (!follows) return `the informer's notification about ${key} does not follow from the previous one`;
    return before && after && before.metadata.uid !== after.metadata.uid
      ? `the informer reported the replacement of ${key} as an update`
      : undefined;
  }

  #checkCache(
    { namespace, revision, objects }: Step<'cached'>,
    { history }: ClusterState,
  ): string | undefined {
    if (!history.isRetained('ConfigMap', revision)) return undefined;
    this.exercised = true;
    const stored = history
      .versionsAt('ConfigMap', revision)
      .filter(({ object }) => object.metadata.namespace === namespace)
      .map((version) => `${version.object.metadata.name}@${version.revision}`)
      .toSorted()
      .join(' ');
    for (const [what, some] of [
      ['cache has', objects],
      ['handler has received', [...this.#notified.values()]],
    ] as const) {
      const actual = some
        .map(({ metadata }) => `${metadata.name}@${metadata.resourceVersion}`)
        .toSorted()
        .join(' ');
      if (actual !== stored)
        return `the informer's ${what} [${actual}] where revision ${revision} has [${stored}]`;
    }
    return undefined;
  }
}
