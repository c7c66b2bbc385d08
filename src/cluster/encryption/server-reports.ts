/** The records through which servers report their part in enabling encryption and rotating keys. */

import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { prefixEnd, type EtcdClient, type KeyRange } from '../../etcd/client/client.ts';
import { encryptionPrefix } from './keyring.ts';

/** Written to make all running servers report. */
export const probeKey = `${encryptionPrefix}probe`;

const reportsPrefix = `${encryptionPrefix}servers/`;
export const reportsRange: KeyRange = { key: reportsPrefix, rangeEnd: prefixEnd(reportsPrefix) };

export interface ServerReport {
  /** The revision of the last probe that the server saw. */
  readonly probe?: number | undefined;
  /** The ID of the server's key encryption key, if it has one. */
  readonly keyId?: string | undefined;
  /** The generation of the keyring after which the server last purged its files. */
  readonly purged?: number | undefined;
  /** Why the server cannot continue with its part. */
  readonly problem?: string | undefined;
}

/** Returns the reports by member ID. Rejects with EtcdError. */
export async function readReports(etcd: EtcdClient): Promise<ReadonlyMap<string, ServerReport>> {
  const { kvs } = await etcd.range(reportsRange);
  return new Map(
    kvs.map(({ key, value }) => [
      key.slice(reportsPrefix.length),
      JSON.parse(decodeUtf8(value)) as ServerReport,
    ]),
  );
}

/** Rejects with EtcdError. */
export async function writeReport(etcd: EtcdClient, memberId: string, report: ServerReport): Promise<void> {
  await etcd.put({ key: reportsPrefix + memberId, value: encodeUtf8(JSON.stringify(report)) });
}
