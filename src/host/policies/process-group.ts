import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';

export interface ProcessGroup {
  readonly child: ChildProcess;
  /** Resolves with the reason for which the child no longer runs. */
  readonly exited: Promise<string>;
  /** Kills the child and its descendants after this time, and waits until they are gone. */
  stop(graceMillis: number): Promise<void>;
}

/** Starts a child that cannot outlive this process. */
export function startProcessGroup(words: readonly string[], options: SpawnOptions): ProcessGroup {
  // Windows has no process groups. It kills a child that is not detached when this process exits.
  const hasGroups = process.platform !== 'win32';
  // The child leads a process group, which includes the processes that it starts.
  const child = spawn(words[0]!, words.slice(1), { ...options, detached: hasGroups });
  // The watcher kills that group when its input closes. That happens even if this process is killed.
  const watcher =
    child.pid === undefined || !hasGroups
      ? undefined
      : spawn('/bin/sh', ['-c', `read _; kill -s KILL -- -${child.pid}`], {
          stdio: ['pipe', 'ignore', 'ignore'],
          detached: true,
        });
  const killGroup = (): void => void (hasGroups ? watcher?.stdin.destroy() : child.kill());
  const watcherExited = new Promise(
    (resolve) => watcher?.on('exit', resolve).on('error', resolve) ?? resolve(0),
  );
  const exited = new Promise<string>((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => {
      const reason = error.code === 'ENOENT' ? 'it does not exist' : error.message;
      resolve(`cannot start ${words[0]}: ${error.code === 'EACCES' ? 'it is not executable' : reason}`);
    });
    child.on('exit', (code, signal) => {
      killGroup();
      resolve(
        signal === null ? `its process exited with code ${code}` : `its process was killed by ${signal}`,
      );
    });
  });
  const stop = async (graceMillis: number): Promise<void> => {
    setTimeout(killGroup, graceMillis);
    await Promise.all([exited, watcherExited]);
  };
  return { child, exited, stop };
}
