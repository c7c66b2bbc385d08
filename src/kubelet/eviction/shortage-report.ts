import type { Failure } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { isStatic } from '../pod/static-pods.ts';
import { LargestDirectories } from './largest-directories.ts';
import { findProtectedHolders, type Consumer } from './ranking.ts';
import { formatUsage, type Reading } from './signals.ts';
import { stopWorkloadCommand } from './workload-command.ts';

interface Shortage {
  readonly gauge: Reading;
  readonly consumers: readonly Consumer[];
}

const diskRemedy = 'enlarge the disk, stop the program that fills it, or move files to another disk';
const remedies: Readonly<Record<Reading['resource'], string>> = {
  memory: 'stop the programs that use the most memory on that host, add memory, or move pods away',
  'ephemeral-storage': diskRemedy,
  inodes: diskRemedy,
  pids: 'stop the programs that have the most processes and threads on that host, or move pods away',
};

/** Reports in `drydock status` the shortages that no eviction would help, and what takes the resource instead. */
export class ShortageReport {
  readonly #platform: Platform;
  readonly #directories: Partial<Record<Reading['resource'], LargestDirectories>>;
  #shortages: readonly Shortage[] = [];

  /** The disk of `directory`, if that is set, is searched for its largest directories. */
  constructor(platform: Platform, directory: string | undefined) {
    this.#platform = platform;
    this.#directories =
      directory === undefined
        ? {}
        : {
            'ephemeral-storage': new LargestDirectories(platform, directory),
            inodes: new LargestDirectories(platform, directory),
          };
  }

  /** `signal` cancels the searches that this starts. */
  replace(shortages: readonly Shortage[], signal: AbortSignal): void {
    this.#shortages = shortages;
    const failures = shortages.map((each) => this.#describe(each, signal));
    this.#platform.lastingErrors?.replace('node pressure', failures);
  }

  #describe({ gauge, consumers }: Shortage, signal: AbortSignal): Omit<Failure, 'component'> {
    const { resource, available } = gauge;
    const holders = findProtectedHolders(gauge, consumers).map(({ pods, used }) => ({ pod: pods[0]!, used }));
    const causes = [
      `the node has ${formatUsage(resource, available)} left, and evicting a pod would not help`,
      ...holders.map(
        ({ pod: { metadata }, used }) =>
          `the pod ${metadata.namespace}/${metadata.name} uses ${formatUsage(resource, used)}, but static and system pods are never evicted`,
      ),
      this.#directories[resource]?.describe(gauge, signal, () => this.replace(this.#shortages, signal)),
    ];
    const pod = holders.find((each) => !isStatic(each.pod))?.pod;
    const remedy = pod
      ? `to stop ${pod.metadata.name}, run \`${stopWorkloadCommand(pod)}\``
      : remedies[resource];
    return { object: resource, cause: causes.filter(Boolean).join('; '), remedy, isImmediate: true };
  }
}
