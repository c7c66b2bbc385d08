import type { FieldPin } from '../../api/meta/selector.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { noContainment, type Containment } from '../../platform/containment.ts';
import type { CacheEvent } from './cache-event.ts';

/** Receives a cache's changes synchronously, in revision order. */
export interface CacheListener {
  changed(event: CacheEvent): void;
  /** Called last, when a relist has broken the history (`expired`) or the server stops. */
  ended(reason: 'expired' | 'stopped'): void;
}

interface Pinned {
  readonly read: (object: ApiObject) => string;
  readonly byValue: Map<string, Set<CacheListener>>;
}

/**
 * The listeners of a watch cache. A listener that selects one value of a field is indexed by that value, like
 * kube-apiserver's indexed watchers. When a thousand kubelets watch their own pods, a pod change then reaches
 * only one listener.
 */
export class CacheListeners {
  readonly #all = new Set<CacheListener>();
  /** Keyed by field. */
  readonly #pinned = new Map<string, Pinned>();
  readonly #containment: Containment;

  constructor(containment = noContainment) {
    this.#containment = containment;
  }

  /** Adds a listener and returns a function that removes it. */
  add(listener: CacheListener, pin?: FieldPin): () => void {
    if (pin === undefined) {
      this.#all.add(listener);
      return () => void this.#all.delete(listener);
    }
    const { field, value, read } = pin;
    const pinned = this.#pinned.getOrInsertComputed(field, () => ({
      read,
      byValue: new Map<string, Set<CacheListener>>(),
    }));
    const same = pinned.byValue.getOrInsertComputed(value, () => new Set<CacheListener>());
    same.add(listener);
    return () => {
      same.delete(listener);
      if (same.size === 0 && pinned.byValue.get(value) === same) pinned.byValue.delete(value);
    };
  }

  /**
   * Notifies the listeners that a change concerns. A listener that throws has missed the change, so it is
   * ended as expired and starts again from the current state. The other listeners are not affected.
   */
  notify(event: CacheEvent): void {
    const failed: CacheListener[] = [];
    this.#notifyEach(this.#all, event, failed);
    for (const pinned of this.#pinned.values()) this.#notifyPinned(pinned, event, failed);
    // Only now, because an ended listener may subscribe again and must not receive this change once more.
    for (const listener of failed) this.#end(listener, 'expired');
  }

  /** A change also concerns the previous value: a listener that saw the object must learn that it is gone. */
  #notifyPinned({ read, byValue }: Pinned, event: CacheEvent, failed: CacheListener[]): void {
    let before: string | undefined;
    let after: string | undefined;
    try {
      before = event.previous && read(event.previous.outline);
      after = event.current && read(event.current.outline);
    } catch (error) {
      this.#containment.contain('watch', error, { key: event.key });
      for (const listeners of byValue.values()) for (const listener of listeners) failed.push(listener);
      byValue.clear();
      return;
    }
    if (before !== undefined) this.#notifyEach(byValue.get(before), event, failed);
    if (after !== undefined && after !== before) this.#notifyEach(byValue.get(after), event, failed);
  }

  /** Moves the listeners that throw from `listeners` to `failed`. */
  #notifyEach(listeners: Set<CacheListener> | undefined, event: CacheEvent, failed: CacheListener[]): void {
    if (listeners === undefined) return;
    for (const listener of listeners) {
      try {
        listener.changed(event);
      } catch (error) {
        this.#containment.contain('watch', error, { key: event.key });
        listeners.delete(listener);
        failed.push(listener);
      }
    }
  }

  #end(listener: CacheListener, reason: 'expired' | 'stopped'): void {
    try {
      listener.ended(reason);
    } catch (error) {
      this.#containment.contain('watch', error);
    }
  }

  /** Ends and removes all listeners. */
  end(reason: 'expired' | 'stopped'): void {
    const listenersToEnd = [...this.#all];
    for (const { byValue } of this.#pinned.values()) {
      for (const listeners of byValue.values()) listenersToEnd.push(...listeners);
    }
    this.#all.clear();
    this.#pinned.clear();
    for (const listener of listenersToEnd) this.#end(listener, reason);
  }
}
