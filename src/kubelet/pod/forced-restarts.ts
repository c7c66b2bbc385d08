import { allContainers } from '../../api/pods/all-containers.ts';
import { canRestartAll, restartsAllAfter } from '../../api/pods/restarts.ts';
import type { Pod } from '../../api/types/pod.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { Platform } from '../../platform/platform.ts';
import { problemOf } from '../failures.ts';
import { readFileIfExists, writeFileAtomically } from '../runtime/files.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';
import { isFinished, latestAttempts } from './actions.ts';
import type { Attempt, PodAction } from './actions.ts';

/**
 * Each line is `ID SCOPE` or `ID stop GRACE_MILLIS`. The name cannot collide with a volume's, because those have no
 * dots.
 */
const fileName = 'forced.restarts';

/**
 * Records which containers of a pod are being stopped, and which restart whatever their exit code. The record is
 * written before they are stopped, so that a restarted kubelet completes the stop, and does not take their exit for
 * the end of the pod.
 */
export class ForcedRestarts {
  readonly #platform: Platform;
  readonly #directory: string;
  /** By container ID. */
  readonly #scopes = new Map<string, Attempt['forcedRestart']>();
  readonly #stops = new Map<string, number>();
  #isLoaded = false;

  constructor(platform: Platform, podDirectory: string) {
    this.#platform = platform;
    this.#directory = podDirectory;
  }

  /** By container ID, the grace periods of the stops that have begun, in milliseconds. */
  get stops(): ReadonlyMap<string, number> {
    return this.#stops;
  }

  /** Applies the pod's RestartAllContainers rules, and returns the containers with their `forcedRestart`. */
  async addTo(containers: readonly RuntimeContainer[], pod: Pod): Promise<readonly Attempt[]> {
    const { spec } = pod;
    if (!this.#isLoaded && containers.length > 0) await this.#load();
    this.#isLoaded = true;
    const latest = [...latestAttempts(containers).values()];
    const restartsAll = latest.some(
      ({ id, name, state, exitCode = 0, finishedAtMillis = 0 }) =>
        state === 'Exited' &&
        !this.#scopes.has(id) &&
        restartsAllAfter(exitCode, spec, name) &&
        !this.#hasFinishedBy(finishedAtMillis, pod, latest),
    );
    if (restartsAll) {
      const ephemeral = new Set(spec.ephemeralContainers?.map(({ name }) => name));
      for (const { id, name } of latest) if (!ephemeral.has(name)) this.#scopes.set(id, 'pod');
      await this.#save();
    }
    return containers.map((each) => ({ ...each, forcedRestart: this.#scopes.get(each.id) }));
  }

  /** An outdated container restarts under any policy, and an unhealthy one unless its policy is Never. */
  async beforeStop(
    { spec }: Pod,
    { id, name, reason, graceMillis }: Extract<PodAction, { type: 'stopContainer' }>,
  ): Promise<void> {
    // `addTo` has recorded the restart of all containers.
    if (reason === 'restartingAll') return;
    const container = allContainers(spec).find((each) => each.name === name);
    const policy = container?.restartPolicy ?? spec.restartPolicy ?? 'Always';
    const mustRestart = reason === 'outdated' || (reason === 'unhealthy' && policy !== 'Never');
    const restartsAnyway = policy === 'Always' && !canRestartAll(spec);
    const isForced = mustRestart && !restartsAnyway && !this.#scopes.has(id);
    if (!isForced && this.#stops.has(id)) return;
    if (isForced) this.#scopes.set(id, 'container');
    this.#stops.set(id, graceMillis);
    await this.#save();
  }

  forget(containerId: string): void {
    this.#scopes.delete(containerId);
    this.#stops.delete(containerId);
  }

  /** Once the regular containers have finished, the kubelet stops the sidecars, whose exits then match no rule. */
  #hasFinishedBy(atMillis: number, pod: Pod, latest: readonly RuntimeContainer[]): boolean {
    return pod.spec.containers.every(({ name }) => {
      const attempt = latest.find((each) => each.name === name);
      if (attempt === undefined || this.#scopes.has(attempt.id)) return false;
      return isFinished(pod, attempt) && (attempt.finishedAtMillis ?? 0) <= atMillis;
    });
  }

  async #load(): Promise<void> {
    const bytes = await readFileIfExists(this.#platform.disk, `${this.#directory}/${fileName}`);
    for (const line of decodeUtf8(bytes ?? emptyBytes).split('\n')) {
      const [id = '', scope, graceMillis] = line.split(' ');
      if (scope === 'stop') this.#stops.set(id, Number(graceMillis));
      if (scope === 'container' || scope === 'pod') this.#scopes.set(id, scope);
    }
  }

  /** A failure is only logged, because a full disk must not keep an unhealthy container running. */
  async #save(): Promise<void> {
    const { disk, logger } = this.#platform;
    const text = [
      ...[...this.#scopes].map(([id, scope]) => `${id} ${scope}\n`),
      ...[...this.#stops].map(([id, graceMillis]) => `${id} stop ${graceMillis}\n`),
    ].join('');
    try {
      await disk.makeDirectory(this.#directory);
      await writeFileAtomically(disk, this.#directory, fileName, encodeUtf8(text));
    } catch (error) {
      logger.warn('failed to persist container restart', { problem: problemOf(error) });
    }
  }
}
