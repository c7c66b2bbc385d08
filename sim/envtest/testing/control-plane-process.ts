import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { scriptPath } from '../../../src/host/program.ts';
import { nodeCommand } from '../../../src/platform/os/process/signals.ts';
import type { Call, Reply, Results } from './protocol.ts';

/** The test's side of testing-process.ts. It uses no timers, because a test may have replaced them. */
export class ControlPlaneProcess {
  readonly #child: ChildProcess;
  readonly #exited = Promise.withResolvers<void>();
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #nextId = 0;
  /** Why no more calls are possible. */
  #failure: string | undefined;

  constructor() {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-testing-'));
    // The test's loaders, debugger and coverage would only slow the control plane down.
    const env = { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' };
    const child = spawn(
      process.execPath,
      [...nodeCommand.slice(1), scriptPath('testing-process'), directory],
      {
        env,
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
        // A signal to the test's process group must not kill the child before it has removed its files.
        detached: true,
      },
    );
    this.#child = child;
    const ended = (cause: string): void => {
      this.#failure ??= `the control plane's process ended: ${cause}`;
      rmSync(directory, { recursive: true, force: true });
      for (const call of this.#calls.values()) call.reject(new Error(this.#failure));
      this.#calls.clear();
      this.#exited.resolve();
    };
    child.on('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
    child.on('error', (error) => ended(error.message));
    child.on('message', (reply: Reply) => {
      const call = this.#calls.get(reply.id);
      this.#calls.delete(reply.id);
      if ('error' in reply) call?.reject(new Error(reply.error));
      else call?.resolve(reply.value);
      if (this.#calls.size === 0 && this.#failure === undefined) this.#keepAlive(false);
    });
  }

  async call<Method extends keyof Results>(method: Method, argument: unknown): Promise<Results[Method]> {
    if (this.#failure !== undefined) throw new Error(this.#failure);
    const id = this.#nextId++;
    // A failure to send means that the child is exiting, which rejects the call.
    this.#child.send({ id, method, argument } satisfies Call, () => {});
    const reply = Promise.withResolvers<unknown>();
    this.#calls.set(id, reply);
    this.#keepAlive(true);
    return (await reply.promise) as Results[Method];
  }

  stop(): Promise<void> {
    this.#failure ??= 'the control plane has been stopped';
    this.#keepAlive(true);
    this.#child.kill('SIGKILL');
    return this.#exited.promise;
  }

  /** An idle control plane does not keep the test's process alive. */
  #keepAlive(isWaiting: boolean): void {
    for (const handle of [this.#child, this.#child.channel]) handle?.[isWaiting ? 'ref' : 'unref']();
  }
}
