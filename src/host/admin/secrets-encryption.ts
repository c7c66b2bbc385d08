import { UserError } from '../../base/user-error.ts';
import { encryptionPath, type EncryptionStatus } from '../../cluster/encryption/encryption-status.ts';
import { NetworkError } from '../../platform/errors.ts';
import { requestJson, type Administrator } from './administrator.ts';

/** How long to wait for a rotation that rewrites no further Secret, for example during an election. */
const stalledMillisMax = 60_000;
/** How long to wait for servers to purge their files. One that is down does so when it starts. */
const purgeMillisMax = 10_000;
/** Longer than a server's retry interval, so that a problem that was just solved is not reported. */
const problemMillisMax = 7000;
const pollMillis = { first: 100, max: 2000 };

/** @throws UserError, NetworkError */
export async function fetchEncryptionStatus(administrator: Administrator): Promise<EncryptionStatus> {
  return (await requestJson(administrator, 'GET', encryptionPath)) as EncryptionStatus;
}

/**
 * Waits until all Secrets have the active key and the running servers have purged their files. The servers do
 * that work even if no command waits for it.
 *
 * @throws UserError if the rotation makes no progress
 */
export async function waitForRotation(
  administrator: Administrator,
  started: EncryptionStatus,
): Promise<EncryptionStatus> {
  const { clock } = administrator.platform;
  let status = started;
  let progressMillis = clock.monotonicMillis();
  let unreachable: string | undefined;
  for (
    let delay = pollMillis.first;
    status.stage !== 'complete';
    delay = Math.min(1.5 * delay, pollMillis.max)
  ) {
    const waitedMillis = clock.monotonicMillis() - progressMillis;
    const failing = status.servers.find(({ problem }) => problem !== undefined);
    if (failing !== undefined && waitedMillis > problemMillisMax)
      throw unfinishedError(`${failing.name}: ${failing.problem}`);
    if (status.stage === 'purging' && waitedMillis > purgeMillisMax) break;
    if (waitedMillis > stalledMillisMax)
      throw unfinishedError(unreachable ?? `no progress for ${stalledMillisMax / 1000} s`);
    await clock.sleep(delay);
    try {
      const next = await fetchEncryptionStatus(administrator);
      if (progressOf(next) !== progressOf(status)) progressMillis = clock.monotonicMillis();
      [status, unreachable] = [next, undefined];
    } catch (error) {
      if (!(error instanceof UserError || error instanceof NetworkError)) throw error;
      unreachable = error.message;
    }
  }
  return status;
}

/** Returns a text that changes when a rotation advances. Writes of new Secrets do not change it. */
function progressOf({ stage, keys, secrets, servers }: EncryptionStatus): string {
  const remaining = Object.entries(secrets).filter(([key]) => key !== keys[0]?.name);
  return JSON.stringify([stage, remaining, servers.map(({ purged }) => purged)]);
}

function unfinishedError(cause: string): UserError {
  return new UserError(
    `the rotation has not finished: ${cause}. The servers keep trying and keep the old key until then; \`drydock secrets-encrypt status\` shows their progress`,
  );
}
