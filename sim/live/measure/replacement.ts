/** Deletes a pod, and times its stop and the start of its successor. */

import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { must } from '../../../src/base/assert.ts';
import { pods } from '../../../src/client/resources.ts';
import { preStopMillisOf } from '../../checks/availability/container-incidents.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { readContainers } from '../faults/container-processes.ts';
import { holdsWithin, type Application, type Subject } from './application.ts';

/** The times since SIGTERM. */
export interface Stop {
  readonly servedMillis: number;
  readonly exitMillis: number;
  /** Set if it was still running after `stopMillisMax`, or at the end of its grace period. */
  readonly wasCutShort: boolean;
}

export interface Start {
  /** From the start of the process until it listens. */
  readonly listenMillis: number;
  /** From then until its readiness probe passes. */
  readonly readyMillis: number;
  /** How long each init container has run. */
  readonly initMillis: ReadonlyMap<string, number>;
}

const stopMillisMax = 10_000;
export const startMillisMax = 180_000;

export class Replacement {
  readonly #application: Application;
  readonly #subject: Subject;
  /** Undefined if the main container listens on no known port. */
  readonly #port: number | undefined;
  readonly #earlier: ReadonlySet<string>;
  readonly #old: Pod;

  constructor(application: Application, subject: Subject, port: number | undefined) {
    const present = application.podsOf(subject);
    this.#application = application;
    this.#subject = subject;
    this.#port = port;
    this.#earlier = new Set(present.map(({ metadata }) => metadata.uid));
    this.#old = must(present.at(-1));
  }

  /** With `isHurried`, the pod has one second, so the result means nothing. */
  async stop(isHurried: boolean): Promise<Stop> {
    const { live, state } = this.#application;
    const { metadata, spec } = this.#old;
    const hookMillis = preStopMillisOf(this.#subject.main);
    const ownMillis = 1000 * (spec.terminationGracePeriodSeconds ?? 30);
    const graceMillis = Math.min(ownMillis, isHurried ? 1000 : hookMillis + stopMillisMax);
    const options = { namespace: metadata.namespace!, gracePeriodSeconds: Math.ceil(graceMillis / 1000) };
    await live.api.resource(pods).delete(metadata.name, options);
    const signalMillis = performance.now() + hookMillis;
    let servedUntil = 0;
    await holdsWithin(graceMillis + startMillisMax, async () => {
      const askedMillis = performance.now();
      if (this.#port === undefined || (await this.#application.accepts(this.#old, this.#port)))
        servedUntil = askedMillis;
      return !state.containers(metadata.uid).some(({ container }) => container === this.#subject.main.name);
    });
    const [servedMillis, exitMillis] = [servedUntil, performance.now()].map((at) =>
      Math.max(0, at - signalMillis),
    );
    const wasCutShort = exitMillis! >= graceMillis - hookMillis;
    return { servedMillis: servedMillis!, exitMillis: exitMillis!, wasCutShort };
  }

  /** Returns undefined if the successor is not ready within `millis` after it has got an address. @throws ScenarioError */
  async start(millis: number): Promise<Start | undefined> {
    const application = this.#application;
    const { main, id } = this.#subject;
    if (!(await holdsWithin(startMillisMax, () => this.#successor()?.status?.podIP !== undefined)))
      throw new ScenarioError(
        `no pod has replaced Pod ${this.#old.metadata.name} of ${id}; examine that with --real`,
      );
    const pod = must(this.#successor());
    const until = performance.now() + millis;
    const timeOf = async (holds: () => boolean | Promise<boolean>): Promise<number | undefined> => {
      let askedMillis = 0;
      const check = (): boolean | Promise<boolean> => ((askedMillis = Date.now()), holds());
      return (await holdsWithin(until - performance.now(), check)) ? askedMillis : undefined;
    };
    const listensAt = await timeOf(() =>
      this.#port === undefined
        ? application.state.containers(pod.metadata.uid).some(({ container }) => container === main.name)
        : application.accepts(pod, this.#port),
    );
    const { readinessProbe } = main;
    const readyAt =
      listensAt && readinessProbe
        ? await timeOf(() => application.passes(pod, main, readinessProbe))
        : listensAt;
    if (listensAt === undefined || readyAt === undefined) return undefined;
    // The runtime records a start a little later, and with milliseconds, which a status lacks.
    const read = () => readContainers(application.live, pod.spec.nodeName!, pod.metadata.uid);
    let records = await read();
    const recordOf = (name: string) => records.findLast((one) => one.name === name);
    await holdsWithin(
      stopMillisMax,
      async () => recordOf(main.name)?.startedAtMillis !== undefined || ((records = await read()), false),
    );
    const inits = (pod.spec.initContainers ?? [])
      .filter((one) => !isSidecar(one))
      .flatMap(({ name }) => {
        const { startedAtMillis = 0, finishedAtMillis } = recordOf(name) ?? {};
        return finishedAtMillis === undefined ? [] : [[name, finishedAtMillis - startedAtMillis] as const];
      });
    const startedAt = recordOf(main.name)?.startedAtMillis ?? listensAt;
    return {
      listenMillis: this.#port === undefined ? 0 : Math.max(0, listensAt - startedAt),
      readyMillis: readyAt - listensAt,
      initMillis: new Map(inits),
    };
  }

  /** Deletes the successor, so that the next one does not wait for the back-off of its crashes. */
  async discard(): Promise<void> {
    const { live, state } = this.#application;
    const pod = this.#successor();
    if (pod === undefined) return;
    const { name, namespace, uid } = pod.metadata;
    await live.api.resource(pods).delete(name, { namespace: namespace!, gracePeriodSeconds: 1 });
    await holdsWithin(startMillisMax, () => state.byUid(uid) === undefined);
  }

  #successor(): Pod | undefined {
    return this.#application.podsOf(this.#subject).find(({ metadata }) => !this.#earlier.has(metadata.uid));
  }
}
