/** Starts the systemd service of a server or an agent, and reports its readiness to systemd. */

import { execFile } from 'node:child_process';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { UserError } from '../base/user-error.ts';
import type { Address } from '../platform/network.ts';
import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { tryBind } from './ports.ts';
import {
  syncEnabledUnits,
  unitName,
  unitPath,
  writeUnit,
  type ServiceRole,
  type UnitRequest,
} from './systemd.ts';

const exec = promisify(execFile);

const pollMillis = 100;
const connectMillisMax = 1000;
/** A joining server must first receive the whole store. */
const startMillisMax = 120_000;
/** systemd's default stop timeout, which exceeds the process's own deadline. */
const stopMillisMax = 90_000;
const journalLines = 10;

/**
 * Reports readiness to systemd once this process listens on `address`. Call it before the component starts. It does
 * nothing outside a unit of `Type=notify`.
 */
export async function notifyWhenListening(address: Address, signal: AbortSignal): Promise<void> {
  // If another process has the port, the component is about to fail.
  if (process.env['NOTIFY_SOCKET'] === undefined || (await tryBind(address)) === 'EADDRINUSE') return;
  const notify = async (): Promise<void> => {
    do await sleep(pollMillis, undefined, { ref: false });
    while (!signal.aborted && !(await isListening(address)));
    // Node cannot send to a Unix datagram socket.
    if (!signal.aborted) await exec('systemd-notify', ['--ready']);
  };
  notify().catch((error: Error) =>
    new ConsoleLogger().warn('failed to report readiness to systemd', { problem: error.message }),
  );
}

/**
 * Makes systemd wait `millis` longer for this process once `signal` aborts. The unit has no such timeout, because the
 * configuration file can change without it, and upgrades keep it.
 */
export function extendStopTimeout(millis: number, signal: AbortSignal): void {
  if (process.env['NOTIFY_SOCKET'] === undefined) return;
  signal.addEventListener('abort', () => {
    const micros = Math.ceil(stopMillisMax + millis) * 1000;
    exec('systemd-notify', [`EXTEND_TIMEOUT_USEC=${micros}`]).catch((error: Error) =>
      new ConsoleLogger().warn("failed to extend systemd's stop timeout", { problem: error.message }),
    );
  });
}

export function isListening(address: Address): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, signal: AbortSignal.timeout(connectMillisMax) });
    socket.on('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/**
 * Writes a unit and, if requested, starts it. A start is complete once the unit is ready and `isComplete` returns true.
 * Returns the text for the operator.
 *
 * @throws UserError with the end of the unit's log, if it fails or takes too long
 */
export async function installService(
  request: UnitRequest,
  directory: string,
  isComplete: () => Promise<boolean> = async () => true,
): Promise<string> {
  const { role, starts } = request;
  const unit = unitName(role);
  writeUnit(request, directory);
  if (starts) await startService(role, isComplete);
  const state = starts
    ? `${unit} is running, and starts at boot.`
    : `Wrote ${unitPath(role)}. To start the service now and at boot:\n  systemctl daemon-reload && systemctl enable --now ${unit}`;
  return `${state}\nTo follow its log:\n  journalctl -u ${unit} -f\n`;
}

async function startService(role: ServiceRole, isComplete: () => Promise<boolean>): Promise<void> {
  const unit = unitName(role);
  const since = `@${Math.floor(Date.now() / 1000)}`;
  const deadline = AbortSignal.timeout(startMillisMax);
  await systemctl('daemon-reload');
  await systemctl('enable', unit);
  syncEnabledUnits();
  try {
    await exec('systemctl', ['restart', unit], { signal: deadline });
    while (!(await isComplete())) await sleep(pollMillis, undefined, { signal: deadline });
  } catch (error) {
    const problem = deadline.aborted ? `is not ready after ${startMillisMax / 1000} s` : 'failed to start';
    throw new UserError(
      `${unit} ${problem}. systemd keeps trying; follow it with \`journalctl -u ${unit} -f\`\n${await readJournal(unit, since)}`.trim(),
      { cause: error },
    );
  }
}

/** Returns the last lines that a unit's program has logged, without those of systemd. Empty if there is no journal. */
async function readJournal(unit: string, since: string): Promise<string> {
  const filter = ['--unit', unit, '--identifier', 'drydock', '--since', since];
  try {
    await exec('journalctl', ['--sync']);
    return (await exec('journalctl', [...filter, '--lines', String(journalLines), '--output', 'cat'])).stdout;
  } catch {
    return '';
  }
}

/** Reports whether the unit of a role is running. */
export function isUnitActive(role: ServiceRole): Promise<boolean> {
  return exec('systemctl', ['is-active', '--quiet', unitName(role)]).then(
    () => true,
    () => false,
  );
}

/** @throws UserError */
export async function systemctl(...args: readonly string[]): Promise<void> {
  try {
    await exec('systemctl', args);
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    throw new UserError(`\`systemctl ${args.join(' ')}\` failed: ${stderr?.trim() || message}`, {
      cause: error,
    });
  }
}
