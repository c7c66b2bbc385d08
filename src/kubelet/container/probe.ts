import type { Container, HttpGetAction, Probe } from '../../api/types/pod.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { ignoredEvents } from '../../platform/streams.ts';
import { checkGrpcHealth } from './grpc-health.ts';
import { sendHttpGet, type HttpGetResult } from './http-get.ts';

/** The result of one probe attempt. `unknown` counts as neither a success nor a failure. */
export type ProbeOutcome = 'success' | 'failure' | 'unknown';

/** A probe's timing in milliseconds, with the API defaults applied. */
export interface ProbeTiming {
  readonly initialDelayMillis: number;
  readonly periodMillis: number;
  readonly timeoutMillis: number;
}

export function probeTiming(probe: Probe): ProbeTiming {
  return {
    initialDelayMillis: (probe.initialDelaySeconds ?? 0) * 1000,
    periodMillis: (probe.periodSeconds ?? 10) * 1000,
    timeoutMillis: (probe.timeoutSeconds ?? 1) * 1000,
  };
}

/**
 * Counts consecutive outcomes and changes the probe's result when they reach the success or failure
 * threshold.
 */
export class ProbeResult {
  readonly #successThreshold: number;
  readonly #failureThreshold: number;
  #last: 'success' | 'failure' | undefined;
  #streak = 0;
  #value: boolean;

  /** `initial` is the result before the first probe: normally false for readiness and true for liveness. */
  constructor(probe: Probe, initial: boolean) {
    this.#successThreshold = probe.successThreshold ?? 1;
    this.#failureThreshold = probe.failureThreshold ?? 3;
    this.#value = initial;
  }

  get value(): boolean {
    return this.#value;
  }

  /** Records an outcome and reports whether the result changed. */
  record(outcome: ProbeOutcome): boolean {
    if (outcome === 'unknown') return false;
    this.#streak = outcome === this.#last ? this.#streak + 1 : 1;
    this.#last = outcome;
    const threshold = outcome === 'success' ? this.#successThreshold : this.#failureThreshold;
    const result = outcome === 'success';
    if (this.#streak < threshold || this.#value === result) return false;
    this.#value = result;
    return true;
  }
}

/** The target of a probe or lifecycle hook. */
export interface ProbedContainer {
  readonly container: Container;
  readonly podIP: string;
  /** Runs a command in the container. `exitCode` is undefined if the command timed out. */
  readonly run: (
    command: readonly [string, ...string[]],
    timeoutMillis: number,
  ) => Promise<{ readonly exitCode: number | undefined; readonly output: string }>;
  /** Rejects with a NetworkError if a connection to the pod's address would not reach one of its own processes. */
  readonly checkListener?: ((address: Address) => Promise<void>) | undefined;
}

/** Runs the probe once. A failure of the container is returned as an outcome, not thrown. */
export async function runProbe(
  platform: Platform,
  probe: Probe,
  { container, podIP, run, checkListener }: ProbedContainer,
): Promise<{ readonly outcome: ProbeOutcome; readonly message: string; readonly warning?: string }> {
  const { timeoutMillis } = probeTiming(probe);
  try {
    if (probe.httpGet !== undefined) {
      const result = await runHttpGet(
        platform,
        probe.httpGet,
        { container, podIP, checkListener },
        timeoutMillis,
      );
      if (result === undefined) return unknown(`container has no port named ${probe.httpGet.port}`);
      const { status, redirectBody } = result;
      const isSuccess = status >= 200 && status < 400;
      return {
        outcome: isSuccess ? 'success' : 'failure',
        message: `HTTP probe answered with statuscode: ${status}`,
        ...(redirectBody !== undefined && {
          warning: `Probe terminated redirects, Response body: ${redirectBody}`,
        }),
      };
    }
    if (probe.tcpSocket !== undefined) {
      const { host = podIP } = probe.tcpSocket;
      const port = portOf(probe.tcpSocket.port, container);
      if (port === undefined) return unknown(`container has no port named ${probe.tcpSocket.port}`);
      if (checkListener !== undefined) await checkListener({ host, port });
      const stream = await platform.network.streams.connect({ host, port }, ignoredEvents, { timeoutMillis });
      stream.destroy();
      return { outcome: 'success', message: 'connected' };
    }
    if (probe.grpc !== undefined) {
      const { port, service = '' } = probe.grpc;
      if (checkListener !== undefined) await checkListener({ host: podIP, port });
      const problem = await checkGrpcHealth(platform, { host: podIP, port }, service, timeoutMillis);
      return { outcome: problem === undefined ? 'success' : 'failure', message: problem ?? 'serving' };
    }
    const [program, ...args] = probe.exec?.command ?? [];
    if (program !== undefined) {
      const { exitCode, output } = await run([program, ...args], timeoutMillis);
      const message = exitCode === undefined ? `command timed out after ${timeoutMillis / 1000}s` : output;
      return { outcome: exitCode === 0 ? 'success' : 'failure', message };
    }
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { outcome: 'failure', message: error.message };
  }
  return unknown('unsupported probe handler: expected httpGet, tcpSocket, grpc or exec');
}

/** Sends an HTTP GET. Returns undefined if the container does not have the named port. */
export async function runHttpGet(
  platform: Platform,
  action: HttpGetAction,
  { container, podIP, checkListener }: Omit<ProbedContainer, 'run'>,
  timeoutMillis: number,
): Promise<HttpGetResult | undefined> {
  const host = action.host === undefined || action.host === '' ? podIP : action.host;
  const port = portOf(action.port, container);
  if (port === undefined) return undefined;
  return await sendHttpGet(platform, { host, port }, action, timeoutMillis, checkListener);
}

function portOf(port: number | string, container: Container): number | undefined {
  if (typeof port === 'number') return port;
  if (/^\d+$/.test(port)) return Number(port);
  return container.ports?.find((candidate) => candidate.name === port)?.containerPort;
}

function unknown(message: string): { outcome: ProbeOutcome; message: string } {
  return { outcome: 'unknown', message };
}
