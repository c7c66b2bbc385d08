import { readFileSync, writeFileSync } from 'node:fs';

import type { Method } from './connection.ts';
import type { Workspace } from './processes.ts';

export interface H2loadOptions {
  readonly program: string;
  readonly port: number;
  readonly method: Method;
  /** The body of every request. h2load cannot vary it. */
  readonly body: Buffer;
  readonly connections: number;
  /** Requests in flight on each connection. */
  readonly inFlight: number;
  readonly seconds: number;
  /** Whether to record the latency of each request. */
  readonly latencies?: boolean;
}

export interface H2loadFigures {
  /** Number of requests that completed. */
  readonly done: number;
  readonly perSecond: number;
  /** Total DATA bytes received, including those of requests that were cut off at the end of the run. */
  readonly dataBytes: number;
  /** Latencies in milliseconds. Empty unless requested. */
  readonly latencies: readonly number[];
}

/**
 * Runs h2load on one thread and parses its results. Throws if a request failed or had an HTTP status other
 * than 200.
 */
export async function h2load(workspace: Workspace, options: H2loadOptions): Promise<H2loadFigures> {
  const bodyFile = workspace.file('h2load-body');
  const logFile = workspace.file('h2load-log');
  writeFileSync(bodyFile, options.body);
  const args = ['-t', '1', '-c', String(options.connections), '-m', String(options.inFlight)];
  args.push('-D', String(options.seconds), '-d', bodyFile);
  args.push('-H', 'content-type: application/grpc', '-H', 'te: trailers');
  if (options.latencies === true) args.push('--log-file', logFile);
  args.push(`http://127.0.0.1:${options.port}${options.method.path}`);
  const output = await workspace.run(options.program, args);
  const number = (pattern: RegExp): number => {
    const found = pattern.exec(output)?.[1];
    if (found === undefined) throw new Error(`h2load output does not match ${pattern}:\n${output}`);
    return Number(found);
  };
  const done = number(/requests: .* (\d+) succeeded/);
  if (
    done === 0 ||
    number(/ (\d+) failed/) !== 0 ||
    number(/ (\d+) errored/) !== 0 ||
    number(/status codes: (\d+) 2xx/) < done
  ) {
    throw new Error(`h2load's requests failed:\n${output}`);
  }
  return {
    done,
    perSecond: number(/finished in .*, ([\d.]+) req\/s/),
    dataBytes: number(/\((\d+)\) data/),
    latencies: options.latencies === true ? readLatencies(logFile) : [],
  };
}

/** Parses h2load's log. Its tab-separated columns are start time, HTTP status and latency in microseconds. */
function readLatencies(file: string): number[] {
  const millis: number[] = [];
  for (const line of readFileSync(file, 'latin1').split('\n')) {
    const [, status, micros] = line.split('\t');
    if (status === '200') millis.push(Number(micros) / 1000);
  }
  return millis;
}
