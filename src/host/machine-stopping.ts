import { execFile } from 'node:child_process';

const timeoutMillis = 2_000;

/** Reports whether systemd is shutting the host down. Returns false on hosts without systemd. */
export function isMachineStopping(): Promise<boolean> {
  return new Promise((resolve) => {
    // systemctl exits with 1 for every state except `running`, so check only its output.
    execFile('systemctl', ['is-system-running'], { timeout: timeoutMillis }, (_error, output) =>
      resolve(output.trim() === 'stopping'),
    );
  });
}
