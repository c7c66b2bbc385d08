import { existsSync } from 'node:fs';

import { UserError } from '../base/user-error.ts';
import { writeFileAtomically } from './files/atomic-file.ts';
import { scriptPath } from './program.ts';

export const unitDirectory = '/etc/systemd/system';

export function unitName(command: 'server' | 'agent'): string {
  return `drydock-${command}.service`;
}

/**
 * Writes the systemd unit for a server or an agent. The configuration file must already exist, so that the
 * unit needs no token. `flags` are the flags that the configuration file does not persist.
 *
 * @throws UserError if the host has no systemd
 */
export function writeUnit(
  command: 'server' | 'agent',
  directory: string,
  flags: readonly string[] = [],
): void {
  if (!existsSync(unitDirectory)) {
    throw new UserError(
      `${unitDirectory} does not exist on this host: omit --systemd and run \`drydock ${command}\` from the host's service manager`,
    );
  }
  const path = `${unitDirectory}/${unitName(command)}`;
  writeFileAtomically(path, renderUnit(command, directory, flags));
  process.stdout.write(
    `Wrote ${path}. To start the service now and at boot:\n  systemctl daemon-reload && systemctl enable --now ${unitName(command)}\nTo follow its log:\n  journalctl -u ${unitName(command)} -f\n`,
  );
}

/**
 * Renders a unit file. Pods run in the agent's cgroup, so its KillMode is `process`: stopping the agent
 * leaves them running.
 */
export function renderUnit(command: 'server' | 'agent', directory: string, flags: readonly string[]): string {
  const quoted = [process.execPath, scriptPath('drydock'), command, '--data-dir', directory, ...flags].map(
    (word, i) => quoteUnitWord(word, i === 0),
  );
  return `[Unit]
Description=drydock ${command}
Wants=network-online.target
After=network-online.target

[Service]
ExecStart=${quoted.join(' ')}
Restart=always
RestartSec=1
KillMode=${command === 'agent' ? 'process' : 'mixed'}
Delegate=${command === 'agent' ? 'yes' : 'no'}
LimitNOFILE=1048576
TasksMax=infinity
OOMScoreAdjust=-999

[Install]
WantedBy=multi-user.target
`;
}

/**
 * Quotes one word of `ExecStart=` so that systemd passes it on unchanged (systemd.service(5), "Command
 * lines"). systemd expands `$` in arguments but not in the path of the program.
 *
 * @throws UserError for a control character, because a line break would start another directive
 */
function quoteUnitWord(word: string, isProgram: boolean): string {
  if (/\p{Cc}/u.test(word)) {
    throw new UserError(
      `cannot write ${JSON.stringify(word)} to a systemd unit: it contains a control character`,
    );
  }
  if (isProgram && /["'\\]/.test(word)) {
    throw new UserError(
      `systemd does not run ${JSON.stringify(word)}: install Node.js at a path without quotes or backslashes`,
    );
  }
  const escaped = word.replaceAll(/["\\]/g, '\\$&').replaceAll(isProgram ? /%/g : /[%$]/g, '$&$&');
  return `"${escaped}"`;
}
