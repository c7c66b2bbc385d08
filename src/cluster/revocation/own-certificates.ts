import { UserError } from '../../base/user-error.ts';
import { isRequestError } from '../../controllers/request-error.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Credential } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { HostRevocations } from './host-revocations.ts';

const retryMillis = 2000;

/** A certificate that this host can replace. */
export interface OwnCertificate {
  /** Returns undefined if the certificate is missing. */
  read(): Credential | undefined;
  renew(signal: AbortSignal): Promise<void>;
}

/** Replaces this host's revoked certificates, unless the host itself is barred, until `signal` aborts. */
export async function replaceRevokedCertificates(
  { clock, lastingErrors, logger }: Platform,
  { gate, listeners }: HostRevocations,
  certificates: readonly OwnCertificate[],
  signal: AbortSignal,
): Promise<void> {
  const wakeup = new Wakeup(clock);
  const notify = (): void => wakeup.notify();
  listeners.add(notify);
  try {
    while (!signal.aborted) {
      let delayMillis = Infinity;
      const problems: string[] = [];
      for (const certificate of certificates) {
        try {
          const current = certificate.read();
          if (current === undefined || !gate.isRevoked(current)) continue;
          delayMillis = retryMillis;
          await untilNextSecond(clock);
          if (gate.isRevoked({ ...current, serial: '', issuedAtMillis: clock.wallMillis() })) continue;
          await certificate.renew(signal);
          if (!signal.aborted) logger.info('replaced a revoked certificate', { user: current.user });
        } catch (error) {
          if (!(isRequestError(error) || error instanceof DiskError || error instanceof UserError))
            throw error;
          problems.push(error.message);
          logger.warn('failed to replace a revoked certificate, retrying', { problem: error.message });
          delayMillis = retryMillis;
        }
      }
      lastingErrors?.replace(
        'revoked certificates',
        problems.map((cause) => ({ object: 'replacement', cause })),
      );
      await wakeup.wait(delayMillis, signal);
    }
  } finally {
    listeners.delete(notify);
    lastingErrors?.clear('revoked certificates');
  }
}

/** Credentials state their time in whole seconds, so one that is issued in the second of a revocation is revoked too. */
export async function untilNextSecond(clock: Platform['clock']): Promise<void> {
  await clock.sleep(1010 - (clock.wallMillis() % 1000));
}
