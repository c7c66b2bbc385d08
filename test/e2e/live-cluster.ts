import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';

const root = resolve(import.meta.dirname, '../..');
export const drydock = join(root, 'dist/program/cli/drydock.js');

/** The output of `drydock up --json`. */
export interface Summary {
  readonly apiUrl: string;
  readonly kubeconfig: string;
  readonly clusterReadyMillis: number;
  readonly verifiedMillis: number;
  readonly processes: readonly { readonly name: string; readonly pid: number }[];
  readonly pods: readonly { readonly name: string; readonly node: string; readonly ip: string }[];
}

/** Runs `drydock up` from this checkout's build, with its own directory and ports. */
export class LiveCluster {
  readonly directory = mkdtempSync(join(tmpdir(), 'drydock-e2e-'));
  readonly dataDirectory = join(this.directory, 'data');
  readonly #basePort: number;
  readonly #flags: readonly string[];
  #up: ChildProcess | undefined;
  #output = '';

  /** Clusters that run concurrently each need their own 30 ports and 32 loopback blocks. */
  constructor({ basePort = 17_440, loopbackBlock = 160 } = {}) {
    this.#basePort = basePort;
    const place = ['--base-port', String(basePort), '--loopback-block', String(loopbackBlock)];
    this.#flags = ['--data-dir', this.dataDirectory, ...place];
  }

  /** Starts the cluster and returns its summary. Throws with the output if `up` exits first. */
  async start(): Promise<Summary> {
    // The limit only ends a start that hangs. A busy machine can need more than the default.
    const args = [drydock, 'up', '--json', '--timeout', '4m', ...this.#flags];
    const up = spawn(process.execPath, args, { cwd: this.directory });
    this.#up = up;
    let json = '';
    this.#output = '';
    up.stderr.on('data', (chunk: Buffer) => (this.#output += chunk.toString()));
    return new Promise((resolve_, reject) => {
      up.stdout.on('data', (chunk: Buffer) => {
        json += chunk.toString();
        if (json.trimEnd().endsWith('\n}')) resolve_(JSON.parse(json) as Summary);
      });
      up.once('exit', (code) => reject(new Error(`up exited with ${code}:\n${this.#output}`)));
    });
  }

  get output(): string {
    return this.#output;
  }

  /** Sends SIGINT and returns the exit code. */
  async interrupt(): Promise<number | null> {
    const up = this.#up;
    if (up === undefined || up.exitCode !== null) return up?.exitCode ?? null;
    const exited = new Promise<number | null>((resolve_) => up.once('exit', resolve_));
    up.kill('SIGINT');
    return exited;
  }

  async client(): Promise<ApiClient> {
    const tls = await loadTlsMaterial(join(this.dataDirectory, 'pki/admin'));
    const platform = createOsPlatform({ hostname: 'e2e', tls });
    const servers = [0, 1, 2].map((i) => ({ host: '127.0.0.1', port: this.#basePort + i }));
    return createApiClient(platform, {
      servers,
      tls: 'mutual',
      userAgent: 'e2e',
      requestTimeoutMillis: 2000,
    });
  }

  /** Runs a drydock command and returns its exit code and output. */
  run(...args: readonly string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
    return runCommand(process.execPath, [drydock, ...args], this.directory);
  }

  /** Starts a long-running drydock command. */
  background(...args: readonly string[]): ChildProcess {
    return spawn(process.execPath, [drydock, ...args], { cwd: this.directory, stdio: 'ignore' });
  }

  /** Returns the processes whose command line or environment mentions this cluster's directory. */
  remainingProcesses(): readonly string[] {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
      .filter((pid) =>
        [`/proc/${pid}/cmdline`, `/proc/${pid}/environ`].some((file) => mentions(file, this.directory)),
      )
      .map((pid) => `${pid} ${readOrEmpty(`/proc/${pid}/cmdline`).replaceAll('\0', ' ')}`.trim())
      // A process without a command line is a zombie.
      .filter((line) => line.includes(' '));
  }

  async close(): Promise<void> {
    await this.interrupt();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Runs a command to completion. */
export function runCommand(
  command: string,
  args: readonly string[],
  cwd: string,
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  return new Promise((resolve_, reject) => {
    const child = spawn(command, args, { cwd, env: { ...process.env, NO_COLOR: '1' } });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    child.once('error', reject);
    child.once('close', (code) => resolve_({ code, stdout, stderr }));
  });
}

/** Polls until `reached` returns true, and returns the elapsed milliseconds. Exceptions count as false. */
export async function eventually(
  what: string,
  millisMax: number,
  reached: () => Promise<boolean> | boolean,
): Promise<number> {
  const startedAt = performance.now();
  let latest = '';
  for (;;) {
    try {
      if (await reached()) return performance.now() - startedAt;
    } catch (error) {
      latest = String(error);
    }
    const elapsedMillis = performance.now() - startedAt;
    if (elapsedMillis >= millisMax) throw new Error(`${what}: not within ${millisMax} ms. ${latest}`);
    // Many checks start a process, so a long wait polls less often.
    const pauseMillis = Math.min(50 + elapsedMillis / 10, 500, millisMax - elapsedMillis);
    await new Promise((resume) => setTimeout(resume, pauseMillis));
  }
}

function mentions(file: string, text: string): boolean {
  return readOrEmpty(file).includes(text);
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
