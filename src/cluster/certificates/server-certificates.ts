import type { Platform } from '../../platform/platform.ts';

/** A correction of the wall clock can make the certificates invalid at any time. */
const pollMillis = 10_000;

/** A server's own certificates. It issues them itself, because it has the key of the cluster CA. */
export interface ServerCertificates {
  /** Reports whether the certificates are due for renewal at the given wall-clock time. */
  isDue(nowMillis: number): boolean;
  renew(): Promise<void>;
}

/** Renews a server's certificates when they are due. Its components present the new ones without a restart. */
export async function renewServerCertificates(
  { clock, logger }: Platform,
  certificates: ServerCertificates,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    if (certificates.isDue(clock.wallMillis())) {
      await certificates.renew();
      logger.info('renewed the server certificates');
    }
    await clock.sleep(pollMillis, signal);
  }
}
