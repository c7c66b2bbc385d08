import type { ResourceRequest } from '../../../src/apiserver/requests/request-info.ts';
import { resourceName, type TrackedEvent } from './object-tracker.ts';
import type { ObjectEvent } from './run-record.ts';

interface PendingWrite {
  readonly info: ResourceRequest;
  readonly body: Uint8Array;
  readonly events: ObjectEvent[];
}

/**
 * Finds the events that the controller's requests have caused: those that fit a request and happen while it is in
 * progress. It decodes no body, so it works with any encoding, and also if the response is lost.
 */
export class WriteAttribution {
  readonly #pending = new Set<PendingWrite>();

  /** Returns a function that ends the request and returns its events. A rejected request has caused none. */
  begin(info: ResourceRequest, body: Uint8Array): (isRejected: boolean) => readonly ObjectEvent[] {
    const write: PendingWrite = { info, body, events: [] };
    this.#pending.add(write);
    return (isRejected) => {
      this.#pending.delete(write);
      if (!isRejected) return write.events;
      for (const event of write.events) event.isByController = false;
      return [];
    };
  }

  attribute(tracked: TrackedEvent): void {
    const write = [...this.#pending].find((one) => fits(one, tracked));
    if (write === undefined) return;
    write.events.push(tracked.event);
    tracked.event.isByController = true;
  }

  /** Forgets the requests of a process that has ended. */
  clear(): void {
    this.#pending.clear();
  }
}

function fits({ info, body, events }: PendingWrite, { event, object, resource }: TrackedEvent): boolean {
  if (resourceName(info) !== resource) return false;
  if (info.namespace !== undefined && info.namespace !== (event.namespace ?? event.name)) return false;
  if (info.verb === 'deletecollection') return event.verb === 'delete';
  if (events.length > 0) return false;
  if (info.name === undefined)
    return event.verb === 'create' && contains(body, object.metadata.generateName ?? event.name);
  if (info.name !== event.name) return false;
  if (info.verb === 'delete' || info.subresource === 'eviction') return event.verb === 'delete';
  if (info.subresource === 'status') return event.verb === 'status';
  // A custom resource may have no status subresource.
  return event.verb === 'status' ? isCustomGroup(info.group) : event.verb !== 'delete';
}

function isCustomGroup(group: string): boolean {
  return group.includes('.') && !group.endsWith('.k8s.io');
}

/** Searches for a name, which is ASCII and appears verbatim in JSON, YAML, CBOR and protobuf. */
function contains(body: Uint8Array, name: string): boolean {
  const bytes = Array.from(name, (character) => character.charCodeAt(0));
  return body.some((_, start) => bytes.every((byte, i) => body[start + i] === byte));
}
