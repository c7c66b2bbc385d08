import { Session, type HeapProfiler } from 'node:inspector';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

import { realMillis } from '../watchdog.ts';

const samplingIntervalBytes = 2 ** 19;
/** Each measurement collects garbage, so the heap must grow at least this much between two. */
const growthBytesMin = 2 ** 24;

const callsPerClockReading = 8;
const checkIntervalMillis = 1;

let session: Session | undefined;

/** Starts sampling this thread's allocations, which attributes live objects to the code that created them. */
export function startSampling(): void {
  if (session !== undefined) return;
  session = new Session();
  session.connect();
  session.post('HeapProfiler.startSampling', { samplingInterval: samplingIntervalBytes });
}

/**
 * Estimates the memory of a guest, which shares its heap with the simulator: the live objects that its code
 * allocated, plus the growth of all buffers since its start.
 */
export class MemoryMeter {
  readonly #limitBytes: number;
  readonly #isGuestFile: (path: string) => boolean;
  #buffersAtStart = process.memoryUsage().arrayBuffers;
  #measuredBytes = 0;
  #smallestTotal = totalBytes();
  #calls = 0;
  #checkedAtMillis = 0;

  constructor(limitBytes: number, isGuestFile: (path: string) => boolean) {
    this.#limitBytes = limitBytes;
    this.#isGuestFile = isGuestFile;
  }

  /** Reports whether the guest is over its limit. Most calls measure nothing, so that a hot loop can make them. */
  isOverLimit(): boolean {
    if (++this.#calls % callsPerClockReading !== 0) return false;
    if (realMillis() - this.#checkedAtMillis < checkIntervalMillis) return false;
    const bytes = this.bytes();
    this.#checkedAtMillis = realMillis();
    return bytes > this.#limitBytes;
  }

  /** Returns the last measurement, unless the heap has grown enough for the guest to be over its limit. */
  bytes(): number {
    const total = totalBytes();
    this.#smallestTotal = Math.min(this.#smallestTotal, total);
    if (total - this.#smallestTotal > Math.max(growthBytesMin, this.#limitBytes - this.#measuredBytes)) {
      // The callback is synchronous. V8 frees the memory of dead buffers only by the next collection.
      session?.post('HeapProfiler.getSamplingProfile');
      session?.post('HeapProfiler.getSamplingProfile', (error, result) => {
        if (error !== null) return;
        const buffers = process.memoryUsage().arrayBuffers;
        this.#buffersAtStart = Math.min(this.#buffersAtStart, buffers);
        this.#measuredBytes = this.#guestBytes(result.profile.head, false) + buffers - this.#buffersAtStart;
      });
      this.#smallestTotal = totalBytes();
    }
    return this.#measuredBytes;
  }

  #guestBytes(
    { callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode,
    isBelowGuest: boolean,
  ): number {
    const isGuest = isBelowGuest || this.#isGuestFile(callFrame.url);
    return children.reduce((sum, child) => sum + this.#guestBytes(child, isGuest), isGuest ? selfSize : 0);
  }
}

/** Omits the young generation, which is mostly garbage. */
function totalBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => space_name !== 'new_space');
  return spaces.reduce((sum, space) => sum + space.space_used_size, getHeapStatistics().external_memory);
}
