/** A guest's files, and the rules for them that all runtimes share. */

import { equalBytes } from '../../../src/base/bytes.ts';
import { compareStrings } from '../../../src/base/order.ts';
import type { Clock } from '../../../src/platform/clock.ts';

export type FileEntry = readonly [path: string, content: Uint8Array];

export interface GuestFile {
  /** Undefined for a directory. */
  content: Uint8Array | undefined;
  mode: number;
  modifiedMillis: number;
}

export interface MountPoint {
  readonly path: string;
  readonly isWritable: boolean;
}

/** The files of one process, by absolute path. Mounted ones change when the kubelet updates them. */
export class GuestFiles {
  /** What the process has created (file-calls.ts). */
  readonly written = new Map<string, GuestFile>();
  readonly #read: () => readonly FileEntry[];
  /** The deepest come first. */
  readonly #mountPoints: readonly MountPoint[];
  readonly #clock: Clock;
  #files = new Map<string, GuestFile>();
  #readAtMillis: number | undefined;
  #missed: string | undefined;

  /** `read` returns the current files. Directories are implied by them and by `mountPoints`. */
  constructor(read: () => readonly FileEntry[], mountPoints: readonly MountPoint[], clock: Clock) {
    this.#read = read;
    this.#mountPoints = [...mountPoints, { path: '/tmp', isWritable: true }]
      .map((point) => ({ ...point, path: point.path.replace(/\/$/, '') }))
      .toSorted((a, b) => b.path.length - a.path.length);
    this.#clock = clock;
  }

  /** The latest file of a mount that the process has looked for in vain, unless it has found it since. */
  get missed(): string | undefined {
    return this.#missed;
  }

  find(path: string): GuestFile | undefined {
    const mount = this.#mountOf(path);
    const file = this.written.get(path) ?? this.#current.get(path);
    if (file === undefined && (mount?.path === path || this.list(path).length > 0))
      return { content: undefined, mode: mount?.isWritable ? 0o777 : 0o555, modifiedMillis: 0 };
    if (file === undefined && mount?.isWritable === false) this.#missed = path;
    else if (path === this.#missed) this.#missed = undefined;
    return file;
  }

  /** Returns the sorted names in a directory, or none if it is not a directory. */
  list(directory: string): readonly string[] {
    const prefix = directory.replace(/\/?$/, '/');
    const below = [
      ...this.#current.keys(),
      ...this.written.keys(),
      ...this.#mountPoints.map(({ path }) => path),
    ].filter((path) => path.startsWith(prefix));
    return [...new Set(below.map((path) => path.slice(prefix.length).split('/')[0]!))].toSorted(
      compareStrings,
    );
  }

  isWritable(path: string): boolean {
    return this.#mountOf(path)?.isWritable === true && !this.#current.has(path);
  }

  /**
   * Reports whether a missing path would also be missing on a real cluster. Programs look for optional settings in
   * these places, and a mounted volume may lack an optional key.
   */
  isOptional(path: string): boolean {
    return (
      /^\/(proc\/self|sys\/fs\/cgroup|var\/run\/secrets)\/|^\/\.env[^/]*$|\/\.kube\//.test(path) ||
      this.#mountOf(path) !== undefined
    );
  }

  #mountOf(path: string): MountPoint | undefined {
    return this.#mountPoints.find((point) => `${path}/`.startsWith(`${point.path}/`));
  }

  get #current(): ReadonlyMap<string, GuestFile> {
    const now = this.#clock.monotonicMillis();
    if (now === this.#readAtMillis) return this.#files;
    this.#readAtMillis = now;
    const modifiedMillis = this.#clock.wallMillis();
    this.#files = new Map(
      this.#read().map(([path, content]) => {
        const known = this.#files.get(path);
        return [
          path,
          known !== undefined && equalBytes(known.content!, content)
            ? known
            : { content, mode: 0o444, modifiedMillis },
        ];
      }),
    );
    return this.#files;
  }
}

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
