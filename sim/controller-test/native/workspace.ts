import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Each line of input names the current process group, or none. `$0` is the directory. */
const cleanerScript = `
group=
while read -r line; do group=$line; done
[ -z "$group" ] || kill -s KILL -- "-$group"
rm -rf -- "$0" || { sleep 1; rm -rf -- "$0"; }`;

/**
 * A temporary directory, and the process group that uses it. A shell process kills the group and removes the
 * directory when its input closes, which happens even if this process is killed.
 */
export class Workspace {
  readonly directory = mkdtempSync(join(tmpdir(), 'drydock-native-'));
  readonly #cleaner: ChildProcess;
  readonly #cleaned: Promise<unknown>;

  constructor() {
    this.#cleaner = spawn('/bin/sh', ['-c', cleanerScript, this.directory], {
      stdio: ['pipe', 'ignore', 'ignore'],
      // Ctrl-C must not reach it.
      detached: true,
    });
    this.#cleaner.stdin?.on('error', () => {});
    this.#cleaned = new Promise((resolve) => this.#cleaner.on('exit', resolve).on('error', resolve));
  }

  /** Sets the group to kill. It must be unset when the group has ended, because its ID may be reused. */
  setProcessGroup(id: number | undefined): void {
    this.#cleaner.stdin?.write(`${id ?? ''}\n`);
  }

  async remove(): Promise<void> {
    this.#cleaner.stdin?.end();
    await this.#cleaned;
  }
}
