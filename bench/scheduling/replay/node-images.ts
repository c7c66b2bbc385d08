/**
 * Follows the images that nodes pull and keep during a replay, and measures the pulls.
 *
 * Invariants:
 * - A node pulls one image at a time, as a kubelet does by default, and has it from the start of the wait.
 * - An image that a running pod uses is never removed, even if the node then exceeds its space.
 */

import type { Node } from '../../../src/api/types/node.ts';
import type { Pull } from '../../../src/scheduler/jobs/queue-policy.ts';
import { pullsKey } from '../../../src/scheduler/state/pulls.ts';
import type { PlacementTracker } from '../placement/tracker.ts';
import type { RunSeries } from '../series/run-series.ts';
import { usageError } from '../traces/options.ts';
import type { RunningJob } from '../usage/node-loads.ts';
import type { Trace } from './trace.ts';

/** The defaults of the series that describe a node, in MB/s, GB and seconds. */
const defaults = { 'pull-rate': 100, 'image-space': Infinity, 'image-lifetime': Infinity };

interface Image extends Pull {
  readonly node: string;
  readonly readyAtMillis: number;
  users: number;
  usedAtMillis: number;
}

interface ImageHost {
  readonly series: RunSeries | undefined;
  readonly tracker: PlacementTracker;
  at(atMillis: number, fire: () => void): void;
  changed(node: string): void;
}

export function hasPulls({ jobs }: Trace): boolean {
  return jobs.some(({ pod, pods = [pod] }) => pods.some(({ metadata }) => metadata.annotations?.[pullsKey]));
}

export class NodeImages {
  readonly #host: ImageHost;
  readonly #byNode = new Map<string, Map<string, Image>>();
  readonly #byJob = new Map<RunningJob, readonly Image[]>();
  readonly #sums = { bytes: 0, starts: 0, coldStarts: 0, waitMillis: 0 };

  constructor(host: ImageHost) {
    this.#host = host;
  }

  /** Returns the node with the images that it has now. */
  describe(node: Node): Node {
    const held = [...(this.#byNode.get(node.metadata.name)?.values() ?? [])];
    const images = held.map(({ name, bytes }) => ({ names: [name], sizeBytes: bytes }));
    return { ...node, status: { ...node.status, images } };
  }

  /** Returns how long the job waits for its images. If it `wasRunning` before the trace, its nodes have them. */
  start(job: RunningJob, nowMillis: number, wasRunning: boolean): number {
    const used: Image[] = [];
    for (const [i, { node }] of job.allocations!.entries()) {
      const { pulls = [] } = (job.pods?.[i] ?? job.pod).shape;
      const images = this.#byNode.get(node.name) ?? new Map<string, Image>();
      const missing = pulls.filter(({ name }) => !images.has(name));
      for (const pull of missing) {
        const readyAtMillis = wasRunning ? nowMillis : this.#pull(node.name, pull, nowMillis);
        const image = { ...pull, node: node.name, readyAtMillis, users: 0, usedAtMillis: nowMillis };
        this.#byNode.set(node.name, images.set(pull.name, image));
      }
      for (const { name } of pulls) {
        used.push(images.get(name)!);
        images.get(name)!.users++;
      }
      if (missing.length > 0) this.#makeRoom(node.name, images, nowMillis);
    }
    if (used.length === 0) return 0;
    this.#byJob.set(job, used);
    const waitMillis = used.reduce((most, { readyAtMillis }) => Math.max(most, readyAtMillis - nowMillis), 0);
    if (!wasRunning) this.#measure(waitMillis);
    return waitMillis;
  }

  stop(job: RunningJob, nowMillis: number): void {
    for (const image of this.#byJob.get(job) ?? []) {
      image.usedAtMillis = nowMillis;
      const lifetimeMillis = 1000 * this.#valueOf('image-lifetime', image.node, nowMillis);
      if (--image.users > 0 || lifetimeMillis === Infinity) continue;
      this.#host.at(nowMillis + lifetimeMillis, () => {
        const images = this.#byNode.get(image.node);
        if (images?.get(image.name) !== image || image.users > 0 || image.usedAtMillis > nowMillis) return;
        images.delete(image.name);
        this.#host.changed(image.node);
      });
    }
    this.#byJob.delete(job);
  }

  /** A node that fails or stops returns without images. */
  clear(node: string): void {
    this.#byNode.delete(node);
  }

  /** Returns the time at which the pull ends. */
  #pull(node: string, { bytes }: Pull, nowMillis: number): number {
    const rate = this.#valueOf('pull-rate', node, nowMillis);
    if (rate <= 0) throw usageError(`invalid pull-rate ${rate} of node ${node}: expected MB/s above 0`);
    let fromMillis = nowMillis;
    for (const { readyAtMillis } of this.#byNode.get(node)?.values() ?? [])
      fromMillis = Math.max(fromMillis, readyAtMillis);
    this.#sums.bytes += bytes;
    return fromMillis + bytes / (1000 * rate);
  }

  #makeRoom(node: string, images: Map<string, Image>, nowMillis: number): void {
    let surplus = -1e9 * this.#valueOf('image-space', node, nowMillis);
    for (const { bytes } of images.values()) surplus += bytes;
    const unused = surplus > 0 ? [...images.values()].filter(({ users }) => users === 0) : [];
    for (const { name, bytes } of unused.toSorted((a, b) => a.usedAtMillis - b.usedAtMillis))
      if (surplus > 0 && images.delete(name)) surplus -= bytes;
    this.#host.changed(node);
  }

  #measure(waitMillis: number): void {
    const sums = this.#sums;
    sums.starts++;
    sums.waitMillis += waitMillis;
    if (waitMillis > 0) sums.coldStarts++;
    this.#host.tracker.totals
      .set('pulled', sums.bytes / 1e9)
      .set('pull-wait', sums.waitMillis / 1000 / sums.starts)
      .set('cold-starts', (100 * sums.coldStarts) / sums.starts);
  }

  #valueOf(name: keyof typeof defaults, node: string, nowMillis: number): number {
    const steps = this.#host.series?.ofNode(name, node);
    return steps?.at(nowMillis) ?? steps?.values[0] ?? defaults[name];
  }
}
