import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Platform } from '../../platform/platform.ts';
import { probedContainerOf } from '../container/probed-container.ts';
import { ContainerProber } from '../container/prober.ts';
import type { ProbeCount, ProbeListener } from '../container/prober.ts';
import type { Runtime, RuntimeContainer } from '../runtime/runtime.ts';

/** Manages the probers of one pod, one for each running container. */
export class PodProbers {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #listener: ProbeListener;
  readonly #probers = new Map<string, ContainerProber>();

  constructor(platform: Platform, runtime: Runtime, listener: ProbeListener) {
    this.#platform = platform;
    this.#runtime = runtime;
    this.#listener = listener;
  }

  /** Starts probers for containers in `running`, and stops those of all other containers. */
  sync(pod: Pod, podIP: string, running: readonly RuntimeContainer[]): void {
    const ids = new Set(running.map(({ id }) => id));
    for (const [id, prober] of this.#probers) {
      if (ids.has(id)) continue;
      prober.stop();
      this.#probers.delete(id);
    }
    for (const { id, name, startedAtMillis = Infinity } of running) {
      const container = allContainers(pod.spec).find((candidate) => candidate.name === name);
      if (container === undefined || this.#probers.has(id)) continue;
      const probed = probedContainerOf(this.#platform, this.#runtime, { id, container, podIP });
      const reported = allContainerStatuses(pod.status).find(({ containerID }) =>
        containerID?.endsWith(`//${id}`),
      );
      const ageMillis = Math.max(0, this.#platform.clock.wallMillis() - startedAtMillis);
      const initial = { ageMillis, started: reported?.started === true, ready: reported?.ready === true };
      this.#probers.set(id, new ContainerProber(this.#platform, probed, initial, this.#listener));
    }
  }

  /** IDs of the containers that are ready. */
  get ready(): ReadonlySet<string> {
    return this.#idsOf((prober) => prober.ready);
  }

  get started(): ReadonlySet<string> {
    return this.#idsOf((prober) => prober.started);
  }

  get unhealthy(): ReadonlySet<string> {
    return this.#idsOf((prober) => !prober.healthy);
  }

  get counts(): readonly ProbeCount[] {
    return [...this.#probers.values()].flatMap(({ counts }) => counts);
  }

  stop(): void {
    for (const prober of this.#probers.values()) prober.stop();
  }

  #idsOf(predicate: (prober: ContainerProber) => boolean): ReadonlySet<string> {
    return new Set([...this.#probers].filter(([, prober]) => predicate(prober)).map(([id]) => id));
  }
}
