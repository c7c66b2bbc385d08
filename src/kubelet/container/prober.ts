import type { Probe } from '../../api/types/pod.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure } from '../failures.ts';
import { probeTiming, ProbeResult, runProbe, type ProbedContainer, type ProbeOutcome } from './probe.ts';

type ProbeKind = 'Startup' | 'Readiness' | 'Liveness';

/**
 * A probe's duration counts towards its period, as in Kubernetes. It is rounded down to this step, so that the
 * latency of quick probes does not change the timers of a pinned seed.
 */
const durationStepMillis = 100;

/** The number of times that one of a container's probes had a given outcome. */
export interface ProbeCount {
  readonly container: string;
  readonly kind: ProbeKind;
  readonly outcome: ProbeOutcome;
  count: number;
}

export interface ProbeListener {
  /** Called when the result of any probe changes. */
  changed(): void;
  /** Called when a probe starts to fail or cannot be run. */
  failed(kind: ProbeKind, message: string): void;
  /** Called when a probe starts to succeed with a warning. */
  warned(kind: ProbeKind, message: string): void;
}

/**
 * The container's state before probing starts. It is carried over so that an agent restart does not remove
 * ready pods from their Services.
 */
export interface InitialProbeState {
  readonly ageMillis: number;
  readonly started: boolean;
  readonly ready: boolean;
}

/**
 * Probes one running container until `stop` is called. Readiness and liveness probes begin after the startup
 * probe succeeds.
 */
export class ContainerProber {
  readonly counts: ProbeCount[] = [];
  readonly #platform: Platform;
  readonly #probed: ProbedContainer;
  readonly #listener: ProbeListener;
  /** The container's start time on the monotonic clock. Initial delays are measured from it. */
  readonly #startedAtMillis: number;
  readonly #stopped = new AbortController();
  readonly #readiness: ProbeResult | undefined;
  readonly #liveness: ProbeResult | undefined;
  /**
   * Two results of the startup probe: whether it has succeeded, and whether it is still below its failure
   * threshold.
   */
  readonly #startup: readonly [ProbeResult, ProbeResult] | undefined;

  constructor(
    platform: Platform,
    probed: ProbedContainer,
    initial: InitialProbeState,
    listener: ProbeListener,
  ) {
    this.#startedAtMillis = platform.clock.monotonicMillis() - initial.ageMillis;
    this.#platform = platform;
    this.#probed = probed;
    this.#listener = listener;
    const { readinessProbe, livenessProbe, startupProbe } = probed.container;
    if (readinessProbe !== undefined) this.#readiness = new ProbeResult(readinessProbe, initial.ready);
    if (livenessProbe !== undefined) this.#liveness = new ProbeResult(livenessProbe, true);
    if (startupProbe === undefined || initial.started) {
      this.#startReadinessAndLiveness();
    } else {
      this.#startup = [new ProbeResult(startupProbe, false), new ProbeResult(startupProbe, true)];
      void this.#loop('Startup', startupProbe, this.#startup);
    }
  }

  get started(): boolean {
    return this.#startup?.[0].value ?? true;
  }

  get ready(): boolean {
    return this.started && (this.#readiness?.value ?? true);
  }

  get healthy(): boolean {
    const mayStart = this.#startup?.[1].value ?? true;
    return (this.started || mayStart) && (this.#liveness?.value ?? true);
  }

  stop(): void {
    this.#stopped.abort();
  }

  #startReadinessAndLiveness(): void {
    const { readinessProbe, livenessProbe } = this.#probed.container;
    if (readinessProbe !== undefined) void this.#loop('Readiness', readinessProbe, [this.#readiness!]);
    if (livenessProbe !== undefined) void this.#loop('Liveness', livenessProbe, [this.#liveness!]);
  }

  #count(kind: ProbeKind, outcome: ProbeOutcome): void {
    const known = this.counts.find((each) => each.kind === kind && each.outcome === outcome);
    if (known === undefined)
      this.counts.push({ container: this.#probed.container.name, kind, outcome, count: 1 });
    else known.count++;
  }

  /**
   * An exception makes the outcome unknown, so that a bug in the kubelet does not restart a healthy
   * container.
   */
  async #probe(kind: ProbeKind, probe: Probe): ReturnType<typeof runProbe> {
    try {
      return await runProbe(this.#platform, probe, this.#probed);
    } catch (error) {
      const fields = { task: `${kind} probe`, container: this.#probed.container.name };
      return {
        outcome: 'unknown',
        message: containFailure(this.#platform, 'background-task', error, fields),
      };
    }
  }

  async #loop(kind: ProbeKind, probe: Probe, results: readonly ProbeResult[]): Promise<void> {
    const { clock } = this.#platform;
    const { initialDelayMillis, periodMillis } = probeTiming(probe);
    const { signal } = this.#stopped;
    let previousOutcome = 'success';
    let hasWarned = false;
    const delayMillis = Math.max(0, this.#startedAtMillis + initialDelayMillis - clock.monotonicMillis());
    if (!(await clock.sleep(delayMillis, signal))) return;
    let tookMillis: number;
    do {
      const sentAtMillis = clock.monotonicMillis();
      const { outcome, message, warning } = await this.#probe(kind, probe);
      tookMillis =
        Math.floor((clock.monotonicMillis() - sentAtMillis) / durationStepMillis) * durationStepMillis;
      if (signal.aborted) return;
      if (outcome !== 'success' && outcome !== previousOutcome) this.#listener.failed(kind, message);
      previousOutcome = outcome;
      if (warning !== undefined && !hasWarned) this.#listener.warned(kind, warning);
      hasWarned = warning !== undefined;
      this.#count(kind, outcome);
      const hasChanged = results.map((result) => result.record(outcome)).includes(true);
      if (kind === 'Startup' && this.started) this.#startReadinessAndLiveness();
      if (hasChanged) this.#listener.changed();
      if (kind === 'Startup' && this.started) return;
    } while (await clock.sleep(Math.max(0, periodMillis - tookMillis), signal));
  }
}
