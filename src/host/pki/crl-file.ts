import { derValues } from '../../base/der.ts';
import type { Reloadable } from '../../base/reloadable.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import { readBinaryFile } from '../files/input-file.ts';
import { checkTlsParts, type FlagFile } from './tls-files.ts';

const sequenceTag = 0x30;

/**
 * Loads the serial numbers in a certificate revocation list in DER, or in any number of them in PEM. As in etcd,
 * a list's issuer, signature and dates are not checked, so an overdue list does not lock out every client.
 *
 * @throws UserError
 */
export function loadCrl({
  flag,
  path,
}: FlagFile): Reloadable<{ readonly revokedSerials?: ReadonlySet<string> }> {
  if (path === '') return {};
  return loadReloadable([path], () => {
    const bytes = readBinaryFile(flag, path);
    const blocks = [...bytes.toString('latin1').matchAll(/-----BEGIN X509 CRL-----([^-]+)/g)];
    const lists = blocks.length === 0 ? [bytes] : blocks.map(([, body]) => Buffer.from(body!, 'base64'));
    const values = lists.flatMap(splitValues);
    checkTlsParts([[flag, { crl: values.map(pemOf) }]]);
    return { revokedSerials: new Set(values.flatMap(serialsIn)) };
  });
}

/** Separates concatenated lists. Malformed input, which OpenSSL might accept in part, gives an empty value. */
function splitValues(bytes: Uint8Array): readonly Uint8Array[] {
  const values = derValues(bytes);
  return values.length === 0 ? [new Uint8Array(0)] : values.map(({ whole }) => whole);
}

function pemOf(list: Uint8Array): string {
  const lines =
    Buffer.from(list)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return ['-----BEGIN X509 CRL-----', ...lines, '-----END X509 CRL-----'].join('\n');
}

/** The entries are the third SEQUENCE of TBSCertList, after the algorithm and the issuer (RFC 5280 §5.1). */
function serialsIn(list: Uint8Array): readonly string[] {
  const [signed] = derValues(derValues(list)[0]?.content);
  const entries = derValues(signed?.content).filter(({ tag }) => tag === sequenceTag)[2];
  return derValues(entries?.content).map((entry) => serialOf(derValues(entry.content)[0]!.content));
}

/** Formats a DER INTEGER in hex. Some CAs issue negative serial numbers. */
function serialOf(bytes: Uint8Array): string {
  return BigInt.asIntN(bytes.length * 8, BigInt(`0x${bytes.toHex()}`)).toString(16);
}
