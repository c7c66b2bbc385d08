import { execFile } from 'node:child_process';

const answerMillisMax = 2_000;

/** Whether systemd is taking the machine down. Where there is none nobody knows: false. */
export function isMachineStopping(): Promise<boolean> {
  return new Promise((resolve) => {
    // It exits with 1 for every state but `running`: the word counts.
    execFile('systemctl', ['is-system-running'], { timeout: answerMillisMax }, (_error, output) =>
      resolve(output.trim() === 'stopping'),
    );
  });
}
