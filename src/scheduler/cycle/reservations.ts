import { must } from '../../base/assert.ts';
import type { Plugin, QueuedPod, Rejection } from '../framework.ts';
import type { Action } from './action.ts';
import type { Scheduled, Unschedulable } from './cycle.ts';
import type { SchedulerState } from './scheduler-state.ts';

/** A pod with a reserved node. */
export interface ReservedPod {
  readonly entry: QueuedPod;
  readonly node: string;
  readonly devices: readonly number[];
}

/** A pod that waits at Permit, with the plugin that holds it and the timeout. */
interface HeldPod extends ReservedPod {
  readonly plugin: string;
  readonly untilMillis: number;
}

export interface FailedPod {
  readonly entry: QueuedPod;
  readonly message: string;
  readonly rejectors: ReadonlySet<string>;
  /** Present if no node was feasible, so that preemption may help. */
  readonly decision?: Unschedulable;
}

/** Runs the Reserve and Permit plugins, and tracks the pods whose binding is not yet confirmed. */
export class Reservations {
  /** The uids of the pods that were reserved or permitted since the caller last emptied the list. */
  touchedUids: string[] = [];
  readonly #state: SchedulerState;
  readonly #reject: (failed: FailedPod, now: number) => readonly Action[];
  readonly #reserved = new Map<string, ReservedPod>();
  /** The reserved pods that wait at Permit. */
  readonly #held = new Map<string, HeldPod>();

  /** `reject` returns a pod to the queue. */
  constructor(state: SchedulerState, reject: (failed: FailedPod, now: number) => readonly Action[]) {
    this.#state = state;
    this.#reject = reject;
  }

  get(uid: string): ReservedPod | undefined {
    return this.#reserved.get(uid);
  }

  /** Ends a reservation whose pod is bound. */
  confirm(uid: string): void {
    this.#reserved.delete(uid);
    this.#held.delete(uid);
  }

  /** Assumes the pod on its node and runs the Reserve plugins. */
  reserve(entry: QueuedPod, { node: name, devices }: Scheduled): ReservedPod | FailedPod {
    const { cache, gangs } = this.#state;
    const { pod } = entry;
    const node = must(cache.node(name));
    cache.assume(pod, name, devices);
    gangs.placed(pod);
    const placed = { entry, node: name, devices };
    this.#reserved.set(pod.uid, placed);
    this.touchedUids.push(pod.uid);
    for (const plugin of this.#state.cycleOf(pod.shape).reservers) {
      const rejection = plugin.reserve?.(pod, node);
      if (rejection === undefined) continue;
      this.unreserve(placed);
      return rejectedBy(entry, plugin, rejection);
    }
    return placed;
  }

  unreserve({ entry: { pod }, node }: ReservedPod): void {
    const { cache, gangs, pending } = this.#state;
    this.#reserved.delete(pod.uid);
    this.#held.delete(pod.uid);
    cache.forget(pod.uid);
    for (const plugin of this.#state.cycleOf(pod.shape).reservers.toReversed()) plugin.unreserve?.(pod, node);
    const waiting = pending.get(pod.uid);
    if (waiting !== undefined) gangs.markPending(waiting);
  }

  /**
   * Runs Permit for a newly placed pod, and again for the waiting pods, because they may be waiting for this
   * one.
   */
  permit(placed: ReservedPod, now: number): readonly Action[] {
    if (this.#held.size === 0) return this.#permitOne(placed, [], now);
    const held = [...this.#held.values()];
    const actions = [...this.#permitOne(placed, held, now)];
    for (const each of held) {
      const others = [...held.filter((other) => other !== each), placed];
      const permitActions = this.#permitOne(each, others, now);
      if (permitActions[0]?.type !== 'hold') actions.push(...permitActions);
    }
    return actions;
  }

  /** Returns the next time at which a wait at Permit times out, or Infinity. */
  nextTimeoutMillis(): number {
    let next = Infinity;
    for (const { untilMillis } of this.#held.values()) next = Math.min(next, untilMillis);
    return next;
  }

  /** Rejects the pods whose wait at Permit has timed out. */
  expire(now: number): readonly Action[] {
    const actions: Action[] = [];
    for (const [uid, { plugin, untilMillis }] of this.#held) {
      if (untilMillis > now) continue;
      actions.push(...must(this.rejectIfHeld(uid, `timed out waiting for permit plugin ${plugin}`, now)));
    }
    return actions;
  }

  /** Rejects a pod that waits at Permit. Returns undefined for any other pod. */
  rejectIfHeld(uid: string, message: string, now: number): readonly Action[] | undefined {
    const held = this.#held.get(uid);
    return (
      held && this.#release(held, { entry: held.entry, message, rejectors: new Set([held.plugin]) }, now)
    );
  }

  #permitOne(placed: ReservedPod, others: readonly ReservedPod[], now: number): readonly Action[] {
    const { entry, node, devices } = placed;
    const { pod } = entry;
    this.touchedUids.push(pod.uid);
    const waiting = others.map((other) => other.entry.pod);
    for (const plugin of this.#state.cycleOf(pod.shape).reservers) {
      const permission = plugin.permit?.(pod, node, waiting);
      if (permission === undefined) continue;
      if ('reasons' in permission) return this.#release(placed, rejectedBy(entry, plugin, permission), now);
      const held = this.#held.get(pod.uid);
      if (held === undefined) this.#state.queue.markInFlight?.(entry);
      const untilMillis = held?.untilMillis ?? now + permission.waitMillis;
      this.#held.set(pod.uid, { ...placed, plugin: plugin.name, untilMillis });
      return [{ type: 'hold', pod }];
    }
    this.#held.delete(pod.uid);
    return [{ type: 'bind', pod: { ...pod, devices }, node }];
  }

  #release(placed: ReservedPod, failed: FailedPod, now: number): readonly Action[] {
    this.unreserve(placed);
    this.#state.notifyPodLeft(placed.entry.pod, placed.node, now);
    return this.#reject(failed, now);
  }
}

function rejectedBy(entry: QueuedPod, { name }: Plugin, { reasons }: Rejection): FailedPod {
  return { entry, message: reasons.join(', '), rejectors: new Set([name]) };
}
