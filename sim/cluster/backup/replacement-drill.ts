/**
 * Restores or recovers a copy of a server, interrupts the command and repeats it. The cluster itself keeps running,
 * because a replacement starts a second history, which the store's checkers would reject.
 */

import { UserError } from '../../../src/base/user-error.ts';
import { writeNewStore } from '../../../src/cluster/backup/new-store.ts';
import { recoverStore } from '../../../src/cluster/backup/recover.ts';
import {
  finishReplacement,
  replaceServerData,
  type StoppedServer,
} from '../../../src/cluster/backup/replace-data.ts';
import { DataDirectoryError } from '../../../src/etcd/storage/data-directory.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import { WalError } from '../../../src/wal/errors.ts';
import { JournalBackends } from '../../engine/backend/journal-backend.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Host } from '../../engine/host.ts';
import { ScenarioError } from '../input/scenario-error.ts';
import type { FactSink } from '../observations.ts';
import type { StartResult } from './backup-facts.ts';
import type { Backup } from './backups.ts';
import type { ServerCopy } from './server-copy.ts';

/** About the number of events in a whole command, and from its commit on. */
const events = { command: 160, commit: 20 };
const eventMillis = 0.2;
const pollMillis = 5;

interface Drill {
  readonly copy: ServerCopy;
  /** The backup to restore. Without one, the copy is recovered from its own data. */
  readonly backup: Backup | undefined;
  readonly interruptions: number;
  readonly random: RandomStream;
  readonly facts: FactSink;
  sleep(millis: number): Promise<void>;
}

/** @throws ScenarioError if there is no lost quorum to recover from */
export async function runReplacementDrill(drill: Drill): Promise<void> {
  const { copy, backup, random, facts } = drill;
  const { host } = copy;
  const before = await runProcess(drill, () => copy.readLog());
  if (before instanceof Error) throw before;
  const source = backup?.contents.revision ?? (before?.needsPeers === true ? before.tail : undefined);
  if (source === undefined)
    throw new ScenarioError('the server is not one of several members; use a larger cluster');
  let isReported = false;
  const report = (found: StartResult | Error | undefined): void => {
    if (found === undefined) return;
    const result = found instanceof Error ? ({ state: 'broken', problem: found.message } as const) : found;
    facts.emit({ type: 'replacement-checked', host: host.name, source, isReported, result });
  };
  for (let left = drill.interruptions; left >= 0; left--) {
    const phase = left === 0 ? undefined : random.pick(['start', 'command', 'commit', 'commit']);
    const outcome = await runProcess(drill, () => {
      // A command starts by completing the commit of the previous one.
      if (phase === 'start' || phase === 'command')
        interrupt(host, random, phase === 'start' ? events.commit : events.command);
      return replace(
        drill,
        copy.stopped(() => (phase === 'commit' ? interrupt(host, random, events.commit) : undefined)),
      );
    });
    // A repeated recovery is rejected once the first one has taken effect.
    isReported ||= outcome === true || outcome instanceof UserError;
    if (left === 0 && outcome instanceof Error && !outcome.message.includes('it is the only voter'))
      report(outcome);
    if (outcome === true || random.chance(0.3)) host.crash();
    if (left === 0 || random.chance(0.5)) report(await runProcess(drill, () => copy.start(before)));
  }
}

async function replace({ copy: { config }, backup }: Drill, server: StoppedServer): Promise<true> {
  const { platform } = server;
  const backends = new JournalBackends(platform);
  await finishReplacement(server);
  if (backup === undefined)
    await recoverStore(server, backends, config, { replace: true, discardWrites: true });
  else
    await replaceServerData(server, (staging) => writeNewStore(platform, backends, staging, config, backup));
  return true;
}

/** Arms a power cut, a kill or a disk error within about `count` events. */
function interrupt(host: Host, random: RandomStream, count: number): void {
  if (random.chance(0.5)) return host.crashAfterEvents(random.integer(count));
  const fault = random.pick([
    () => host.kill(),
    () => host.setDiskFull(true),
    () => void (host.disk.faults.failSyncs = 1),
  ]);
  host.platform.clock.setTimer(random.between(0, count * eventMillis), fault);
}

/** Runs `main` as the copy's process. Returns its result or its error, or undefined if it was ended. */
async function runProcess<T>(
  { copy: { host }, sleep }: Drill,
  main: () => Promise<T>,
): Promise<T | Error | undefined> {
  let outcome: T | Error | undefined;
  host.boot(async () => {
    try {
      outcome = await main();
    } catch (error) {
      if (![UserError, DiskError, WalError, DataDirectoryError].some((kind) => error instanceof kind))
        throw error;
      outcome = error as Error;
    }
    host.exit();
  });
  while (host.isUp) await sleep(pollMillis);
  host.crashCountdown = 0;
  host.disk.clearFaults();
  return outcome;
}
