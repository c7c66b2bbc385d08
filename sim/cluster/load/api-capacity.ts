/**
 * Makes the requests of a simulated API server cost CPU time, during which they hold their seats, and lists their memory.
 * The process is the only group on a processor of its own, so all executing requests share the CPUs equally, as
 * goroutines do. Priorities and queues belong to flow control.
 */

import { timeout } from '../../../src/api/meta/errors.ts';
import { requestTimeoutMillisDefault, type ExecuteRequest } from '../../../src/apiserver/handler-chain.ts';
import { encodedBytesOf } from '../../../src/base/json-values.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { CpuGroup, Processor } from './processor.ts';
import { sampleMillis, type UsageLog } from './usage-log.ts';

export interface ApiCapacity {
  readonly cpus: number;
  /** The CPU time of every request. */
  readonly requestMillis: number;
  /** The further CPU time for each KiB of a list's response. */
  readonly listMillisPerKib: number;
  /** The seats that flow control distributes. If undefined, the API server has its default. */
  readonly seats: number | undefined;
  /** If undefined, it is unlimited. */
  readonly memory?: ApiMemory | undefined;
}

interface ApiMemory {
  readonly bytes: number;
  /** The memory for each KiB of a list's response, and of the store's data. */
  readonly listBytesPerKib: number;
  readonly storedBytesPerKib: number;
  /** The time from an OOM kill until the process starts again. */
  readonly restartMillis: number;
}

interface ApiPlace {
  readonly world: World;
  readonly host: Host;
  readonly log: UsageLog;
  storedBytes(): number;
}

/** The server logs that it is overloaded if its requests have run for at most this share of a sample. */
const overloadedSpeed = 0.25;
/** A server that has used this much of a CPU may have delayed the components noticeably. */
const busyCpus = 0.25;

/** The CPUs and memory of one API server process. */
export class ApiProcessor {
  isBusy = false;
  readonly #platform: Pick<Platform, 'clock' | 'logger'>;
  readonly #capacity: ApiCapacity;
  readonly #place: ApiPlace;
  readonly #cpu: CpuGroup;
  /** The requests that use CPU, and the memory of their responses. */
  readonly #executing = new Set<{ readonly user: string; readonly bytes: number }>();
  #listBytes = 0;
  #isKilled = false;
  #sampled = { usedMillis: 0, lostMillis: 0 };

  constructor(platform: Pick<Platform, 'clock' | 'logger'>, capacity: ApiCapacity, place: ApiPlace) {
    const { clock } = platform;
    this.#platform = platform;
    this.#capacity = capacity;
    this.#place = place;
    const schedule = {
      get now() {
        return clock.monotonicMillis();
      },
      after: (millis: number, fire: () => void) => clock.setTimer(millis, fire),
    };
    this.#cpu = new CpuGroup(new Processor(schedule, capacity.cpus));
    clock.setTimer(sampleMillis, () => this.#sample());
  }

  readonly execute: ExecuteRequest = async (info, { name }, route) => {
    const { requestMillis, listMillisPerKib, memory } = this.#capacity;
    await this.#work(name, requestMillis, 0);
    const response = await route();
    if (!info.isResource || info.verb !== 'list') return response;
    const kibs = bytesOf(response) / 1024;
    await this.#work(name, listMillisPerKib * kibs, (memory?.listBytesPerKib ?? 0) * kibs);
    return response;
  };

  /** Rejects after the server's request timeout, which bounds the work of requests that need no seat. */
  #work(user: string, millis: number, bytes: number): Promise<void> {
    const request = { user, bytes };
    this.#executing.add(request);
    this.#listBytes += bytes;
    if (bytes > 0) this.#useMemory();
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => {
        expiry.cancel();
        this.#executing.delete(request);
        this.#listBytes -= bytes;
        if (error === undefined) resolve();
        else reject(error);
      };
      const job = this.#cpu.work(millis, end);
      const expiry = this.#platform.clock.setTimer(requestTimeoutMillisDefault, () => {
        this.#cpu.drop(job);
        end(timeout('the API server is overloaded'));
      });
    });
  }

  /** The whole process dies, with its member and its components, and its supervisor starts it again. */
  #useMemory(): void {
    const { memory } = this.#capacity;
    const { world, host, log } = this.#place;
    if (memory === undefined || this.#isKilled) return;
    const storedBytes = (memory.storedBytesPerKib * this.#place.storedBytes()) / 1024;
    const use = storedBytes + this.#listBytes;
    log.recordMemory(world.now, host.name, 'API server memory', use, memory.bytes);
    this.#isKilled = use > memory.bytes;
    if (!this.#isKilled) return;
    const user = storedBytes > this.#listBytes ? undefined : this.#heaviestUser(({ bytes }) => bytes);
    this.#platform.logger.error('API server is OOMKilled', {
      error: `most of its memory is for ${user === undefined ? 'stored objects' : `lists, and ${user} has the most`}`,
    });
    const { epoch } = host;
    this.#platform.clock.setTimer(0, () => {
      host.kill();
      world.schedule(memory.restartMillis, 'restart after OOM kill', () => {
        if (host.epoch === epoch && host.hasPower) host.restart();
      });
    });
  }

  #sample(): void {
    const { world, host, log } = this.#place;
    const totals = this.#cpu.totals();
    const use = (totals.usedMillis - this.#sampled.usedMillis) / sampleMillis;
    const speed = 1 - (totals.lostMillis - this.#sampled.lostMillis) / sampleMillis;
    this.#sampled = totals;
    this.isBusy = use > busyCpus;
    const resource = { subject: host.name, resource: 'API server CPU', unit: 'cpus' } as const;
    log.record(world.now, resource, { use, capacity: this.#capacity.cpus });
    if (speed <= overloadedSpeed && this.#executing.size > 0)
      this.#platform.logger.warn('API server is overloaded', {
        executing: this.#executing.size,
        error: `its CPUs are saturated, and ${this.#heaviestUser(() => 1)} has the most requests`,
      });
    this.#useMemory();
    this.#platform.clock.setTimer(sampleMillis, () => this.#sample());
  }

  #heaviestUser(weightOf: (request: { readonly bytes: number }) => number): string {
    const totals = new Map<string, number>();
    for (const one of this.#executing) totals.set(one.user, (totals.get(one.user) ?? 0) + weightOf(one));
    return [...totals].reduce((most, each) => (each[1] > most[1] ? each : most))[0];
  }
}

function bytesOf({ body, headers }: HttpResponse): number {
  return body instanceof Uint8Array ? encodedBytesOf(body) : Number(headers['content-length'] ?? 0);
}
