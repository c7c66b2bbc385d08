import type { X509Certificate } from 'node:crypto';

/** Where this host's clock is in a certificate's validity period. It is valid if neither value is negative. */
export interface Validity {
  readonly ageSeconds: number;
  readonly remainingSeconds: number;
}

export function validityOf({ validFrom, validTo }: X509Certificate): Validity {
  const nowMillis = Date.now();
  return {
    ageSeconds: Math.floor((nowMillis - Date.parse(validFrom)) / 1000),
    remainingSeconds: Math.floor((Date.parse(validTo) - nowMillis) / 1000),
  };
}

export function isValidNow(certificate: X509Certificate): boolean {
  const { ageSeconds, remainingSeconds } = validityOf(certificate);
  return ageSeconds >= 0 && remainingSeconds >= 0;
}
