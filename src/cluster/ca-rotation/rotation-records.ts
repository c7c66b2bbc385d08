/** The records of a rotation in the store. */

import { bootstrapTokenNamespace, bootstrapTokenPrefix } from '../../api/tokens/bootstrap-token.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { prefixEnd, type Compare, type EtcdClient, type RequestOp } from '../../etcd/client/client.ts';
import type { Stage } from './root-keys.ts';

export const rotationPrefix = '/drydock/ca-rotation/';
export const rotationKey = `${rotationPrefix}state`;
/** Written to make every server generate a transport key. */
export const probeKey = `${rotationPrefix}probe`;
/** Reports are stored by server name, because `drydock server recover` changes the member ID. */
const reportsPrefix = `${rotationPrefix}servers/`;
export const rotationRange = { key: rotationPrefix, rangeEnd: prefixEnd(rotationPrefix) };

const joinTokensPrefix = `/registry/secrets/${bootstrapTokenNamespace}/${bootstrapTokenPrefix}`;
export const joinTokensRange = { key: joinTokensPrefix, rangeEnd: prefixEnd(joinTokensPrefix) };
export const deleteJoinTokens: RequestOp = { type: 'delete-range', request: joinTokensRange };

const formatVersion = 1;

export interface Rotation {
  /** The pin of the new CA. */
  readonly pin: string;
  readonly stage: Stage;
  /** Set once all servers have completed the last stage. */
  readonly isComplete: boolean;
  /** The servers that take part. In the first stage, each has the new key set, encrypted for its transport key. */
  readonly servers: readonly { readonly name: string; readonly sealed?: string }[];
  /** The labels of the stragglers that the rotation does not wait for. */
  readonly skipped: readonly string[];
  readonly isPaused: boolean;
  /** How long the old keys stay valid after everything has new credentials. */
  readonly graceSeconds: number;
}

export interface RotationReport {
  /** The revision of the probe for which the server generated the public key `transportKey`. */
  readonly probe?: number;
  readonly transportKey?: string;
  readonly progress?: string | undefined;
  /** Why the server cannot continue. */
  readonly problem?: string;
}

/** The records as of one revision. The revision of a missing record is 0. */
export interface RotationRecords {
  readonly rotation: Rotation | undefined;
  readonly revision: number;
  readonly probeRevision: number;
  readonly reports: ReadonlyMap<string, RotationReport>;
}

export function encodeRotation(rotation: Rotation): Uint8Array {
  return encodeUtf8(JSON.stringify({ ...rotation, version: formatVersion }));
}

/** @throws UserError if the value is from a later release */
export function decodeRotation(value: Uint8Array): Rotation {
  const rotation = JSON.parse(decodeUtf8(value)) as Rotation & { readonly version: number };
  if (rotation.version === formatVersion) return rotation;
  throw new UserError(`failed to read ${rotationKey}: a later release wrote it; upgrade drydock`);
}

/** A linearizable read. Rejects with EtcdError or UserError. */
export async function readRecords(etcd: EtcdClient): Promise<RotationRecords> {
  const { kvs } = await etcd.range(rotationRange);
  const stored = kvs.find(({ key }) => key === rotationKey);
  const reports = kvs
    .filter(({ key }) => key.startsWith(reportsPrefix))
    .map(
      ({ key, value }) =>
        [key.slice(reportsPrefix.length), JSON.parse(decodeUtf8(value)) as RotationReport] as const,
    );
  return {
    rotation: stored && decodeRotation(stored.value),
    revision: stored?.modRevision ?? 0,
    probeRevision: kvs.find(({ key }) => key === probeKey)?.modRevision ?? 0,
    reports: new Map(reports),
  };
}

/** Writes `rotation` together with `also`, unless the state or the probe has changed. Reports whether it did. */
export async function writeRotation(
  etcd: EtcdClient,
  { revision, probeRevision }: RotationRecords,
  rotation: Rotation,
  also: readonly RequestOp[] = [],
): Promise<boolean> {
  const { succeeded } = await etcd.txn({
    compare: [unchanged(rotationKey, revision), unchanged(probeKey, probeRevision)],
    success: [
      { type: 'put', request: { key: rotationKey, value: encodeRotation(rotation) } },
      { type: 'delete-range', request: { key: probeKey } },
      ...also,
    ],
    failure: [],
  });
  return succeeded;
}

/** Writes a probe unless the state has changed, and returns the store's revision. */
export async function writeProbe(etcd: EtcdClient, { revision }: RotationRecords): Promise<number> {
  const { header } = await etcd.txn({
    compare: [unchanged(rotationKey, revision)],
    success: [{ type: 'put', request: { key: probeKey, value: encodeUtf8('{}') } }],
    failure: [],
  });
  return header.revision;
}

export async function writeReport(etcd: EtcdClient, server: string, report: RotationReport): Promise<void> {
  await etcd.put({ key: reportsPrefix + server, value: encodeUtf8(JSON.stringify(report)) });
}

function unchanged(key: string, modRevision: number): Compare {
  return { key, target: 'mod', result: 'equal', modRevision };
}
