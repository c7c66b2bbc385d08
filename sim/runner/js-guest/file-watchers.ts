import { EventEmitter } from 'node:events';
import { posix } from 'node:path';

import type { GuestFiles } from '../../cluster/guests/guest-files.ts';
import type { Timers } from './timers.ts';

type Listener = (...args: unknown[]) => void;

interface FileAccess {
  pathOf(target: unknown): string;
  stat(path: string): object | undefined;
  requireExists(path: string): void;
}

const pollMillis = 1000;
const missingStats = { size: 0, mtimeMs: 0, mtime: new Date(0), isFile: () => false };

/** Returns the functions of `node:fs` that report the updates of a guest's mounts. */
export function createFileWatchers(
  files: GuestFiles,
  timers: Timers,
  { pathOf, stat, requireExists }: FileAccess,
): object {
  const versionsAt = (path: string): ReadonlyMap<string, number> =>
    new Map(
      [path, ...files.list(path).map((name) => posix.join(path, name))].map((one) => [
        one,
        files.find(one)?.modifiedMillis ?? 0,
      ]),
    );
  /** `eventOf` returns the arguments of the `change` event for a changed file. */
  const start = (
    path: string,
    args: readonly unknown[],
    eventOf: (changed: string) => readonly unknown[],
  ) => {
    const watcher = new EventEmitter();
    const listener = args.find((one) => typeof one === 'function');
    if (listener !== undefined) watcher.on('change', listener as Listener);
    let versions = versionsAt(path);
    const timer = timers.setInterval(() => {
      const before = versions;
      versions = versionsAt(path);
      for (const one of new Set([...before.keys(), ...versions.keys()]))
        if (before.get(one) !== versions.get(one)) watcher.emit('change', ...eventOf(one));
    }, pollMillis);
    const { persistent = true, signal } = (args[0] ?? {}) as { persistent?: boolean; signal?: AbortSignal };
    if (!persistent) timer.unref();
    const close = (): void => void timer.close();
    signal?.addEventListener('abort', close);
    return Object.assign(watcher, {
      close,
      ref: () => timer.ref() && watcher,
      unref: () => timer.unref() && watcher,
    });
  };
  const watchedPaths = new Map<ReturnType<typeof start>, string>();
  return {
    watch(target: unknown, ...args: unknown[]) {
      const path = pathOf(target);
      requireExists(path);
      return start(path, args, (changed) => ['change', posix.basename(changed)]);
    },
    watchFile(target: unknown, ...args: unknown[]) {
      const path = pathOf(target);
      let current = stat(path) ?? missingStats;
      const watcher = start(path, args, () => {
        const previous = current;
        current = stat(path) ?? missingStats;
        return [current, previous];
      });
      watchedPaths.set(watcher, path);
      return watcher;
    },
    unwatchFile(target: unknown, listener?: Listener) {
      for (const [watcher, path] of watchedPaths) {
        if (path !== pathOf(target) || watcher.listenerCount('change', listener) === 0) continue;
        watcher.close();
        watchedPaths.delete(watcher);
      }
    },
  };
}
