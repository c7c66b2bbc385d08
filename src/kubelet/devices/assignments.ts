import { mapOf } from '../../api/formats/json.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { Platform } from '../../platform/platform.ts';
import { PluginError } from '../plugins/plugin-client.ts';
import { listIfExists, removeIfExists } from '../runtime/files.ts';
import type { DeviceContext } from './context.ts';
import { ContainerAllocateResponse } from './messages.ts';
import type { Allocation } from './messages.ts';
import { readRecord, writeRecord } from './records.ts';

/** The devices of one resource that a container has. */
export interface Assignment {
  readonly container: string;
  readonly resource: string;
  readonly ids: readonly string[];
  readonly allocation: Allocation;
}

const suffix = '.json';

/** The assignments of all pods, with one file for each pod (D1 and D2 in manager.ts). */
export class Assignments {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #released: () => void;
  /** By pod UID. The value is undefined if the pod's file is invalid. */
  readonly #pods = new Map<string, readonly Assignment[] | undefined>();
  readonly #writes = new Semaphore(1);

  constructor({ platform, recordDirectory }: DeviceContext, released: () => void) {
    this.#platform = platform;
    this.#directory = `${recordDirectory}/pods`;
    this.#released = released;
  }

  async load(): Promise<void> {
    const { disk, logger } = this.#platform;
    for (const name of await listIfExists(disk, this.#directory)) {
      if (!name.endsWith(suffix)) continue;
      const path = `${this.#directory}/${name}`;
      const assignments = await readRecord(disk, path, parseAssignment);
      if (assignments === undefined)
        logger.error('invalid device record, no device is assigned until its pod ends', { path });
      this.#pods.set(name.slice(0, -suffix.length), assignments);
    }
  }

  get podUids(): readonly string[] {
    return [...this.#pods.keys()];
  }

  of(uid: string): readonly Assignment[] {
    return this.#pods.get(uid) ?? [];
  }

  /** Returns the assigned devices of a resource. Throws a PluginError if they are unknown. */
  idsInUse(resource: string): ReadonlySet<string> {
    const ids = [...this.#pods].flatMap(([uid, assignments]) => {
      if (assignments === undefined)
        throw new PluginError(
          `${this.#directory}/${uid}${suffix} is invalid, so any device may be in use: delete the pod with that UID`,
        );
      return assignments.flatMap((each) => (each.resource === resource ? each.ids : []));
    });
    return new Set(ids);
  }

  /** Reserves devices. The assignment is durable after `save`. */
  add(uid: string, assignment: Assignment): void {
    this.#pods.set(uid, [...this.of(uid), assignment]);
  }

  save(uid: string): Promise<void> {
    return this.#writes.run(async () => {
      const items = this.of(uid).map((each) => ({
        ...each,
        allocation: ContainerAllocateResponse.encode(each.allocation).toBase64(),
      }));
      if (items.length > 0) await writeRecord(this.#platform.disk, this.#directory, uid + suffix, items);
    });
  }

  async release(uid: string): Promise<void> {
    if (!this.#pods.has(uid)) return;
    const { disk } = this.#platform;
    await this.#writes.run(async () => {
      await removeIfExists(disk, `${this.#directory}/${uid}${suffix}`);
      if (await disk.exists(this.#directory)) await disk.syncDirectory(this.#directory);
      this.#pods.delete(uid);
    });
    this.#released();
  }
}

function parseAssignment(item: unknown): Assignment | undefined {
  const { container, resource, ids, allocation } = mapOf(item);
  const bytes = typeof allocation === 'string' ? decodeBase64(allocation) : undefined;
  if (typeof container !== 'string' || typeof resource !== 'string' || bytes === undefined) return undefined;
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'string')) return undefined;
  return { container, resource, ids, allocation: ContainerAllocateResponse.decode(bytes) };
}
