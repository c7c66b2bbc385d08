/** The systemd units of a server and an agent. */

import { existsSync } from 'node:fs';

import { UserError } from '../base/user-error.ts';
import { nodeCommand } from '../platform/os/process/signals.ts';
import { syncPath, writeFileAtomically } from './files/atomic-file.ts';
import { scriptPath } from './program.ts';
import { renderEnvironment, type Variables } from './unit-environment.ts';

export type ServiceRole = 'server' | 'agent';

/** What `--systemd` asks for. */
export interface UnitRequest {
  readonly role: ServiceRole;
  /** The arguments that the unit must pass. */
  readonly flags: readonly string[];
  /** The variables to save for the unit. */
  readonly variables: Variables;
  /** Whether to enable and start the unit too. */
  readonly starts: boolean;
}

const unitDirectory = '/etc/systemd/system';

export function unitName(role: ServiceRole): string {
  return `drydock-${role}.service`;
}

export function unitPath(role: ServiceRole): string {
  return `${unitDirectory}/${unitName(role)}`;
}

/** Returns the file with the variables that `writeUnit` saves. Only root can read it, because they include credentials. */
export function environmentPath(role: ServiceRole): string {
  return `${unitPath(role)}.env`;
}

/** Returns the file with the operator's own variables, which take precedence. */
export function overridesPath(role: ServiceRole): string {
  return `/etc/default/drydock-${role}`;
}

/** A host can have unit files without running systemd as PID 1. */
export function isSystemdRunning(): boolean {
  return existsSync('/run/systemd/system');
}

/** Checks that a unit can be written, and started if `starts` is set. @throws UserError */
export function checkSystemd(role: ServiceRole, starts: boolean): void {
  const remedy = `omit --systemd and run \`drydock ${role}\` from the host's service manager`;
  if (!existsSync(unitDirectory))
    throw new UserError(`${unitDirectory} does not exist on this host: ${remedy}`);
  if (starts && !isSystemdRunning()) throw new UserError(`systemd is not running on this host: ${remedy}`);
  if (process.getuid?.() !== 0) throw new UserError(`--systemd requires root, to write ${unitPath(role)}`);
}

/** Writes the unit for a server or an agent that has already joined, so that the unit needs no token. */
export function writeUnit({ role, flags, variables }: UnitRequest, directory: string): void {
  const unit = renderUnit(role, directory, flags);
  const environment = renderEnvironment(variables);
  if (environment !== '') writeFileAtomically(environmentPath(role), environment);
  // systemd shows the contents to all users anyway, and warns about a unit that they cannot read.
  writeFileAtomically(unitPath(role), unit, 0o644);
}

/** Makes the links durable that `systemctl enable` has created, because systemd does not. */
export function syncEnabledUnits(): void {
  for (const path of [`${unitDirectory}/multi-user.target.wants`, unitDirectory])
    if (existsSync(path)) syncPath(path);
}

/**
 * Renders a unit file. Pods can run in the unit's cgroup, also in that of a server, so its KillMode is `process`:
 * stopping the service leaves them running. A start has no time limit, because a server waits for a quorum.
 * Logs and snapshots on a volume that hangs can occupy Node's default of four I/O threads, which the store needs too.
 * The disk of the volumes is awaited but not required, because its failure must stop only the pods that use it.
 * A shutdown reverses `After=`, so the host's resolver, network mounts and iSCSI sessions outlast the pods.
 */
export function renderUnit(role: ServiceRole, directory: string, flags: readonly string[]): string {
  const quoted = [...nodeCommand, scriptPath('drydock'), role, '--data-dir', directory, ...flags].map(
    (word, i) => quoteUnitWord(word, i === 0),
  );
  // systemd also requires the mounts of all parents of this path.
  const deepest = role === 'server' ? `${directory}/etcd/wal` : `${directory}/pods`;
  return `[Unit]
Description=drydock ${role}
Wants=network-online.target
After=network-online.target containerd.service var-lib-drydock-agent.mount var-lib-drydock-volumes.mount
After=nss-lookup.target remote-fs.target iscsid.service open-iscsi.service
RequiresMountsFor="${deepest.replaceAll(/["\\]/g, '\\$&').replaceAll('%', '%%')}"
StartLimitIntervalSec=0

[Service]
Type=notify
NotifyAccess=all
Environment=UV_THREADPOOL_SIZE=8
EnvironmentFile=-${environmentPath(role)}
EnvironmentFile=-${overridesPath(role)}
ExecStart=${quoted.join(' ')}
SyslogIdentifier=drydock
TimeoutStartSec=infinity
Restart=always
RestartSec=1
KillMode=process
Delegate=yes
LimitNOFILE=1048576
TasksMax=infinity
OOMScoreAdjust=-999
OOMPolicy=continue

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
