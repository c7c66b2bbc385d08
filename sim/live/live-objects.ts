import { setTimeout as sleep } from 'node:timers/promises';

import type { CoreEvent, Secret } from '../../src/api/types/core.ts';
import { decodeUtf8 } from '../../src/base/bytes.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { secrets } from '../../src/client/resources.ts';
import { createInformer } from '../../src/client/shared-informer.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Event } from '../../src/mvcc/types.ts';
import { Keyspace } from '../checks/checkers/offline/keyspace.ts';
import { eventsPrefix, objectChange } from '../cluster/member-observations.ts';
import { ObservationBus, type Violation } from '../cluster/observations.ts';
import { RunExpectations } from '../scenario/run-expectations.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { LiveContainers } from './live-containers.ts';

const pollMillis = 20;

/** Tracks the objects during a run, and evaluates the scenario's conditions and assertions on them as a simulation does. */
export class LiveObjects {
  /** It lacks `converged`, for which the run queries the members. */
  readonly expectations: RunExpectations;
  readonly hasFinals: boolean;
  readonly bus: ObservationBus;
  readonly containers: LiveContainers;
  /** The latest revision that `bus` has delivered. */
  revision = 1;
  readonly #hasObjects: boolean;
  readonly #keyspace = new Keyspace();

  constructor(scenario: Scenario, now: () => number) {
    const { expect, cluster } = scenario;
    const finals = expect.finally.filter(({ type }) => type !== 'converged');
    // The clock stays at 0 while the application starts, and that is not yet part of `from: 0s`.
    const invariants = expect.invariants.map((one) =>
      one.fromMillis === 0 ? { ...one, fromMillis: Number.MIN_VALUE } : one,
    );
    this.#hasObjects = cluster.agents !== undefined;
    this.hasFinals = finals.length > 0;
    this.expectations = new RunExpectations({
      ...scenario,
      expect: { ...expect, invariants, finally: finals },
    });
    this.bus = new ObservationBus(now, [...this.expectations.checkers, ...this.expectations.observers]);
    this.containers = new LiveContainers(this.bus);
  }

  /** Processes the changes of the store's next revision, and returns the Events that they store. */
  read(revision: number, changes: readonly Event[]): readonly CoreEvent[] {
    this.revision = revision;
    if (!this.#hasObjects) return [];
    for (const event of this.#keyspace.apply(changes)) {
      const fact = objectChange(event, revision);
      if (fact === undefined) continue;
      this.bus.emit(fact);
      this.containers.follow(fact);
    }
    const events = changes
      .filter(({ type, kv }) => type === 'put' && kv.key.startsWith(eventsPrefix))
      .map(({ kv }) => JSON.parse(decodeUtf8(kv.value)) as CoreEvent);
    for (const { type, involvedObject, reason = '', message = '' } of events)
      if (type === 'Warning')
        this.bus.state.applyWarning(involvedObject.uid ?? '', { reason, message, revision });
    return events;
  }

  /** Reads the Secrets through the API until `signal` aborts, because the store has them encrypted. */
  async followSecrets(api: ApiClient, platform: Platform, signal: AbortSignal): Promise<void> {
    const emit = (change: 'ADDED' | 'MODIFIED' | 'DELETED', secret: Secret): void => {
      const object = { ...secret, apiVersion: 'v1', kind: 'Secret' };
      this.bus.emit({
        type: 'object-changed',
        change,
        object,
        revision: Number(secret.metadata.resourceVersion),
      });
    };
    const informer = createInformer(api, platform, secrets);
    informer.addHandler({
      added: (secret) => emit('ADDED', secret),
      updated: (_before, secret) => emit('MODIFIED', secret),
      deleted: (secret) => emit('DELETED', secret),
    });
    await informer.run(signal);
  }

  /**
   * Waits until the expectations are decided, counting from now, and returns those that are not met. It returns undefined if an
   * assertion has failed the run before that.
   */
  async awaitFinals(isOver: () => boolean): Promise<readonly Violation[] | undefined> {
    const { bus, expectations } = this;
    const finishedAtMillis = bus.nowMillis;
    const isDecided = (): boolean =>
      bus.violations.length > 0 || expectations.isDecided(bus.nowMillis, finishedAtMillis);
    while (!isDecided() && !isOver()) await sleep(pollMillis);
    return expectations.isDecided(bus.nowMillis, finishedAtMillis)
      ? expectations.finalViolations(bus.nowMillis, finishedAtMillis)
      : undefined;
  }
}
