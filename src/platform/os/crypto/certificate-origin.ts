import type { PeerCertificate } from 'node:tls';

import { backdateMillis } from '../../credentials.ts';
import type { CredentialOrigin } from '../../network.ts';

/** drydock backdates its certificates, and the form of the serial number distinguishes them from those of openssl. */
const ownSerial = /^[4-7][0-9a-f]{31}$/;

/** Returns a hexadecimal serial number in lower case, without colons and leading zeros. */
export function canonicalSerial(serial: string): string {
  return serial
    .toLowerCase()
    .replaceAll(':', '')
    .replace(/^(-?)0+(?=.)/, '$1');
}

export function originOfCertificate({
  serialNumber,
  valid_from: validFrom,
  subject,
}: PeerCertificate): CredentialOrigin {
  const serial = canonicalSerial(serialNumber);
  return {
    serial,
    issuedAtMillis: Date.parse(validFrom) + (ownSerial.test(serial) ? backdateMillis : 0),
    ...(typeof subject?.OU === 'string' && { holder: subject.OU }),
  };
}
