import { parseRequestInfo, type ResourceRequest } from '../../../src/apiserver/requests/request-info.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import {
  interceptRequest,
  internalError,
  lostResponseError,
  type Send,
} from '../../cluster/perturbations/interception.ts';
import type { TestCluster } from './executor.ts';
import type { Fault } from './plan.ts';
import type { ControllerMonitor } from './controller-monitor.ts';
import { InformerFaults } from './informer-faults.ts';
import type { ObjectTracker, TrackedEvent } from './object-tracker.ts';
import type { ObjectEvent } from './run-record.ts';
import { WriteAttribution } from './write-attribution.ts';

/** Heartbeats and credential checks, which are no part of a reconcile's outcome. */
const routineWrites = /^(leases|events|tokenreviews|\w*subject\w+reviews)$/;
const writeDelayMillis = 3000;
/** The time that an informer takes to list again. client-go's backoff doubles with each expiry, up to the maximum. */
const relistMillis = 2000;
const relistMillisMax = 60_000;
const relistPollMillis = 200;
/**
 * A correct controller can loop while an informer is behind, for example by creating an object for a deleted owner,
 * which the garbage collector removes each time. After these numbers of writes in one change, its writes are slowed
 * down, and events are no longer hidden.
 */
const behindLoop = { slowAfter: 30, delayMillis: 500, hideUntil: 50 };
/** The time that a change of the user takes to reach the informers. */
const deliveryMillis = 100;
/** Hiding ends when all objects are at rest, which they never are if the controller keeps writing a timestamp. */
const hideMillisMax = 45_000;
const lagRounds = 5;

interface HiddenEvents {
  readonly release: (outcome: 'drop') => void;
  /** The revision of the latest change of each resource. */
  readonly last: Map<string, number>;
  readonly deadline: Timer;
}

/** Injects the faults of a plan, and sees every request of the controller. */
export class FaultInjector {
  readonly informers: InformerFaults;
  /** The faults that have been injected, with the time. */
  readonly injected = new Map<Fault, number>();
  /** Those that have reached the controller or the cluster. */
  readonly effective = new Set<Fault>();
  readonly #faults: readonly Fault[];
  readonly #cluster: TestCluster;
  readonly #objects: ObjectTracker;
  readonly #controller: ControllerMonitor;
  readonly #attribution = new WriteAttribution();
  #inProgress = 0;
  #writes = 0;
  #writesWhileBehind = 0;
  /** Set while a fault waits for the user's next change. */
  #nextChange: PromiseWithResolvers<void> | undefined;
  #hidden: HiddenEvents | undefined;

  constructor(
    faults: readonly Fault[],
    cluster: TestCluster,
    objects: ObjectTracker,
    controller: ControllerMonitor,
  ) {
    this.#faults = faults;
    this.#cluster = cluster;
    this.#objects = objects;
    this.#controller = controller;
    this.informers = new InformerFaults(() => cluster.sync());
  }

  get isActive(): boolean {
    return this.#inProgress > 0;
  }

  get wantsNextChange(): boolean {
    return this.#nextChange !== undefined;
  }

  get isHiding(): boolean {
    return this.#hidden !== undefined;
  }

  /** Called just before the user's change. Returns a function to call when the change has been made. */
  beginChange(): () => void {
    const waiting = this.#nextChange;
    this.#nextChange = undefined;
    this.#writes = this.#writesWhileBehind = 0;
    for (const fault of this.#current) this.#start(fault);
    return () => waiting?.resolve();
  }

  /** Lets a fault go on without the next change. */
  stopWaiting(): void {
    this.#nextChange?.resolve();
    this.#nextChange = undefined;
  }

  /** Drops the hidden events, so that the informers list again. */
  endHiding(): void {
    const hidden = this.#hidden;
    if (hidden === undefined) return;
    this.#hidden = undefined;
    hidden.deadline.cancel();
    for (const [resource, revision] of hidden.last) this.informers.compact(resource, revision);
    hidden.release('drop');
    void this.#during(this.#awaitRelist());
  }

  objectChanged(tracked: TrackedEvent): void {
    this.#attribution.attribute(tracked);
    const { event, resource } = tracked;
    for (const fault of this.#current) {
      if (fault.fault === 'hide' && fault.event === event.point) this.#hide(fault, (one) => one === resource);
    }
    this.#hidden?.last.set(resource, event.revision);
  }

  markInjected(fault: Fault, isEffective = true): void {
    this.injected.set(fault, this.#cluster.clock.monotonicMillis());
    if (isEffective) this.effective.add(fault);
  }

  killController(): void {
    this.#attribution.clear();
    this.#controller.kill();
  }

  async intercept(request: HttpRequest, send: Send): Promise<HttpResponse> {
    const info = parseRequestInfo(request.method, request.path);
    if (!info.isResource) return send(request);
    const { incarnation } = this.#controller;
    const isAlive = (): boolean => this.#controller.incarnation === incarnation;
    const isRoutine =
      routineWrites.test(info.resource) || info.query.has('dryRun') || info.subresource === 'exec';
    const response = await interceptRequest(request, info, send, {
      staleServer: () => this.informers.staleServerOf(info),
      watch: () => this.informers.watch(request, info, send, isAlive),
      write: () => (isRoutine ? send(request) : this.#write(request, info, send, isAlive)),
    });
    if (!isAlive()) return Promise.withResolvers<never>().promise;
    this.#controller.answered(info, response);
    return response;
  }

  get #current(): readonly Fault[] {
    return this.#faults.filter(({ change }) => change === this.#objects.change);
  }

  async #write(
    request: HttpRequest,
    info: ResourceRequest,
    send: Send,
    isAlive: () => boolean,
  ): Promise<HttpResponse> {
    const number = ++this.#writes;
    const fault = this.#current.find(
      (one) => 'nth' in one && number >= one.nth && number < one.nth + one.count,
    );
    if (fault !== undefined) this.markInjected(fault);
    if (fault?.fault === 'reject-write') return internalError(this.#cluster.clock);
    if (fault?.fault === 'delay-write') await this.#during(this.#cluster.clock.sleep(writeDelayMillis));
    if (this.informers.isBehind && ++this.#writesWhileBehind > behindLoop.slowAfter) {
      await this.#cluster.clock.sleep(behindLoop.delayMillis);
      if (this.#writesWhileBehind > behindLoop.hideUntil) this.endHiding();
    }
    if (!isAlive()) return Promise.withResolvers<never>().promise;
    const end = this.#attribution.begin(info, request.body);
    const response = await send(request).catch((error: unknown) => {
      end(false);
      throw error;
    });
    await this.#cluster.sync();
    for (const event of end(response.status >= 400 && response.status < 500)) await this.#afterWrite(event);
    if (fault?.fault === 'lose-response' && isAlive()) throw lostResponseError();
    return response;
  }

  async #afterWrite({ change, point }: ObjectEvent): Promise<void> {
    for (const fault of this.#faults) {
      if (fault.change !== change || !('after' in fault) || fault.after !== point) continue;
      this.markInjected(fault);
      if (fault.fault === 'interrupt') await this.#during(this.#awaitNextChange());
      else {
        this.killController();
        // The request's own process is dead, so the rest runs on the cluster's clock.
        this.#cluster.clock.setTimer(0, () => void this.#controller.releaseLease());
      }
    }
  }

  #start(fault: Fault): void {
    const { clock } = this.#cluster;
    if (fault.fault === 'hide' && fault.event === undefined) {
      this.#hide(fault, () => true);
      const next = this.#awaitNextChange();
      void this.#during(fault.only === undefined ? next.then(() => this.endHiding()) : next);
    } else if (fault.fault === 'lag') {
      this.markInjected(fault, false);
      void this.#during(this.#lag(fault));
    } else if ('at' in fault) {
      const strike = async (): Promise<void> => {
        await clock.sleep(fault.at);
        this.markInjected(fault);
        if (fault.fault === 'kill') this.killController();
        else if (!(await this.#cluster.disrupt?.(fault.fault, fault.millis))) this.effective.delete(fault);
      };
      void this.#during(strike());
    }
  }

  #hide(fault: Fault & { readonly fault: 'hide' }, byDefault: (resource: string) => boolean): void {
    if (this.#hidden !== undefined) return;
    const selects =
      fault.only === undefined
        ? byDefault
        : (resource: string) => this.#objects.kindOf(resource) === fault.only;
    this.markInjected(fault, false);
    const deadline = this.#cluster.clock.setTimer(hideMillisMax, () => this.endHiding());
    const release = this.informers.hold(selects, () => this.effective.add(fault));
    this.#hidden = { release, last: new Map(), deadline };
  }

  async #lag(fault: Fault & { readonly fault: 'lag' }): Promise<void> {
    for (let round = 0; round < lagRounds; round++) {
      const release = this.informers.hold(
        (resource) => this.#objects.kindOf(resource) === fault.kind,
        () => this.effective.add(fault),
      );
      await this.#cluster.clock.sleep(fault.millis);
      release('deliver');
      await this.#cluster.clock.sleep(1);
    }
  }

  async #awaitRelist(): Promise<void> {
    const { clock } = this.#cluster;
    const deadline = clock.monotonicMillis() + relistMillisMax;
    await clock.sleep(relistMillis);
    while (this.informers.isRelisting && clock.monotonicMillis() < deadline)
      await clock.sleep(relistPollMillis);
    this.informers.forgetExpired();
  }

  async #awaitNextChange(): Promise<void> {
    await (this.#nextChange ??= Promise.withResolvers<void>()).promise;
    await this.#cluster.clock.sleep(deliveryMillis);
  }

  async #during(fault: Promise<unknown>): Promise<void> {
    this.#inProgress++;
    await fault;
    this.#inProgress--;
  }
}
