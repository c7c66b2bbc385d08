/** Runs the commands of one workload in one pod, and records them. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { err } from '../../../src/base/result.ts';
import { keyOf } from '../../../src/client/informer.ts';
import type { DataOperation } from '../../checks/data/data-history.ts';
import type { DataEntry } from '../../scenario/workloads/data-workloads.ts';
import type { CommandResult, Shell } from './command-shell.ts';
import { excerptOf } from './container-exec.ts';

export interface ClientOptions {
  readonly entry: DataEntry;
  readonly now: () => number;
  readonly openShell: (pod: Pod, container: string | undefined, script: string) => Shell;
  /** Removes credentials from a command's output. */
  readonly redact: (text: string) => string;
  /** Returns a value that is unique within the run, and notes that it is sent. */
  readonly nextValue: () => string;
}

export interface Attempt {
  /** Undefined if the command was not sent, so that it cannot have taken effect. */
  readonly operation: DataOperation | undefined;
  readonly result: CommandResult;
}

export class PodClient {
  readonly name: string;
  readonly #pod: Pod;
  readonly #options: ClientOptions;
  /** Each command has its own shell, so that a write that hangs does not delay the reads. */
  readonly #shells = new Map<DataOperation['type'], Shell>();
  #isClosed = false;

  constructor(pod: Pod, options: ClientOptions) {
    this.name = keyOf(pod);
    this.#pod = pod;
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Starts the shell of a command unless it runs. Returns why it did not start, as a text that continues "the command". */
  async open(type: DataOperation['type']): Promise<string | undefined> {
    const { entry, openShell } = this.#options;
    if (this.#isClosed) return 'was interrupted';
    if (!this.#shells.has(type))
      this.#shells.set(type, openShell(this.#pod, entry.place.container, entry[type]!));
    return await this.#shells.get(type)!.open();
  }

  /** The times are taken before the request is sent and after the result has arrived, so a delay only widens them. */
  async perform(type: DataOperation['type'], timeoutMillis: number): Promise<Attempt> {
    const { entry, now, nextValue, redact } = this.#options;
    const problem = await this.open(type);
    if (problem !== undefined) return { operation: undefined, result: err(problem) };
    const shell = this.#shells.get(type)!;
    const value = type === 'write' ? nextValue() : undefined;
    const invokedMillis = now();
    const raw = await shell.run(value ?? '', timeoutMillis);
    const result = raw.ok ? raw : err(redact(raw.error));
    const output = type === 'write' && raw.ok ? redact(excerptOf(`${raw.value}\n${shell.stderr}`)) : '';
    const operation = {
      workload: entry.name,
      type,
      pod: this.name,
      node: this.#pod.spec.nodeName!,
      invokedMillis,
      completedMillis: now(),
      ...(value !== undefined && { value }),
      ...(output !== '' && { output }),
      ...(!result.ok && { error: result.error }),
    };
    return { operation, result };
  }

  close(): void {
    this.#isClosed = true;
    for (const shell of this.#shells.values()) shell.close();
  }
}
