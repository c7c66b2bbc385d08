/** Keeps the declared mounts of the running nodes on what their sources are now, which a clean build replaces. */

import { realpathSync } from 'node:fs';
import { stat } from 'node:fs/promises';

import { UserError } from '../../base/user-error.ts';
import { systemCode } from '../../platform/os/system-errors.ts';
import type { HostSwitch } from '../namespaces/host-switch.ts';
import type { NamespaceHost } from '../namespaces/namespace-host.ts';
import type { Mount } from '../namespaces/private-root.ts';
import { replaceMount } from '../namespaces/replace-mount.ts';

/** The mounts of one boot of a node. */
export class MountKeeper {
  readonly #switch: HostSwitch;
  readonly #host: NamespaceHost;
  readonly #mounts: readonly Mount[];
  /** The last replacement of each mount: its new source, and why it was incomplete, if it was. */
  readonly #attempts = new Map<Mount, { readonly identity: string; readonly cause: string | undefined }>();
  #missing: readonly Mount[] = [];
  #pass: Promise<void> | undefined;

  /** The sources may lead through symbolic links, and the targets must not. */
  constructor(hostSwitch: HostSwitch, host: NamespaceHost, mounts: readonly Mount[]) {
    this.#switch = hostSwitch;
    this.#host = host;
    this.#mounts = mounts;
  }

  /** Whether the node or a container keeps a replaced source until the node boots again. */
  get isStale(): boolean {
    return this.#attempts.values().some(({ cause }) => cause !== undefined);
  }

  get notices(): readonly string[] {
    const { name } = this.#host;
    return [
      ...this.#missing.map(
        ({ source, target }) =>
          `${source} is missing, so ${name} keeps the old ${target} until you create it`,
      ),
      ...[...this.#attempts].flatMap(([{ source, target }, { cause }]) =>
        cause === undefined
          ? []
          : `${source} was replaced, but pods of ${name} keep the old ${target} (${cause}): run \`drydock local start\`, which restarts that node`,
      ),
    ];
  }

  /** Replaces the mounts whose sources have changed. Concurrent calls share one pass. */
  refresh(): Promise<void> {
    return (this.#pass ??= this.#replaceChanged().finally(() => (this.#pass = undefined)));
  }

  async #replaceChanged(): Promise<void> {
    const missing: Mount[] = [];
    const root = `/proc/${this.#host.initPid}/root`;
    for (const mount of this.#mounts) {
      const [identity, mounted] = await Promise.all([mount.source, root + mount.target].map(identityOf));
      if (!this.#host.isUp) return;
      const last = this.#attempts.get(mount);
      if (identity === undefined) missing.push(mount);
      else if (identity !== mounted && (last?.cause === undefined || last.identity !== identity)) {
        const cause = await this.#replace(mount);
        // A container that has missed one replacement misses the later ones too.
        this.#attempts.set(mount, { identity, cause: cause ?? last?.cause });
      }
    }
    this.#missing = missing;
  }

  /** Returns the cause of a failure. */
  async #replace(mount: Mount): Promise<string | undefined> {
    try {
      return (
        await replaceMount(this.#switch, this.#host, { ...mount, source: realpathSync(mount.source) })
      )[0];
    } catch (error) {
      if (this.#host.isUp && !(error instanceof UserError) && systemCode(error) === '') throw error;
      return (error as Error).message;
    }
  }
}

/** A mount keeps its inode in use, so no other file can get that number. */
function identityOf(path: string): Promise<string | undefined> {
  return stat(path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
    () => undefined,
  );
}
