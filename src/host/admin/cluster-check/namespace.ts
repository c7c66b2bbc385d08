/**
 * The namespace that holds all objects of a run. A run keeps changing its namespace, so that another run can
 * distinguish it from that of a killed run without comparing clocks.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { listOf as itemsOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { listOf } from '../../../base/text.ts';
import { getIfExists } from '../../../client/get-if-exists.ts';
import { namespaces, persistentVolumes } from '../../../client/resources.ts';
import { selectedNodeAnnotation } from '../../../api/storage/binding.ts';
import { isEnvironmentError } from '../../environment-error.ts';
import { namespacePrefix, type CheckRun } from './check-run.ts';

const checkLabel = 'drydock.dev/check';
const heartbeatMillis = 2000;
const abandonedAfterMillis = 10_000;

/** Runs `action` with the run's namespace. Afterwards, removes it and those of killed runs. */
export async function withNamespace(run: CheckRun, action: () => Promise<void>): Promise<void> {
  const client = run.client.resource(namespaces);
  const { items } = await client.list({ labelSelector: checkLabel });
  const others = items.filter(
    ({ metadata }) => metadata.name.startsWith(namespacePrefix) && metadata.deletionTimestamp === undefined,
  );
  const abandonedAtMillis = performance.now() + abandonedAfterMillis;
  const labels = {
    [checkLabel]: 'true',
    // The pods use files of their nodes.
    'pod-security.kubernetes.io/enforce': 'privileged',
    'pod-security.kubernetes.io/audit': 'privileged',
    'pod-security.kubernetes.io/warn': 'privileged',
  };
  await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: run.namespace, labels } });
  let beats = 0;
  const heartbeat = setInterval(() => {
    const patch = { metadata: { annotations: { [checkLabel]: String(++beats) } } };
    // The steps of the run report a failing API.
    client.patch(run.namespace, patch, { type: 'merge' }).catch(() => {});
  }, heartbeatMillis);
  try {
    await action();
  } finally {
    clearInterval(heartbeat);
    await Promise.all([
      remove(run, run.namespace),
      ...others.map(async (other) => {
        if (await isAbandoned(run, other, abandonedAtMillis)) await remove(run, other.metadata.name);
      }),
    ]);
  }
}

async function isAbandoned(run: CheckRun, { metadata }: ApiObject, atMillis: number): Promise<boolean> {
  if (run.signal.aborted) return false;
  await sleep(Math.max(0, atMillis - performance.now()));
  const current = await getIfExists(run.client.resource(namespaces), metadata.name);
  return current?.metadata.resourceVersion === metadata.resourceVersion;
}

/** Deletes a namespace and the volumes that were provisioned for it, and reports what remains. */
async function remove(run: CheckRun, namespace: string): Promise<void> {
  const client = run.client.resource(namespaces);
  const volumeClient = run.client.resource(persistentVolumes);
  const failed = run.findings.filter(({ verdict }) => verdict === 'failed');
  const hasControllers = !failed.some(({ what }) => what === 'controllers');
  // Only its node can remove a local volume, so there is no point in waiting for a broken one.
  const brokenNodes = new Set(
    failed.flatMap(({ what, host }) => (what === 'claim' || what === 'pod' ? (host ?? []) : [])),
  );
  let remaining = [`namespace/${namespace}`];
  let causes: readonly string[] = [];
  const isFinished = async (): Promise<boolean> => {
    const current = await getIfExists(client, namespace);
    if (current !== undefined && current.metadata.deletionTimestamp === undefined)
      await client.delete(namespace);
    causes = itemsOf(mapOf(current?.status)['conditions'])
      .map(mapOf)
      .filter(({ status }) => status === 'True')
      .map(({ message }) => textOf(message));
    const volumes = (await volumeClient.list()).items.filter(
      ({ metadata, spec: { claimRef } }) =>
        claimRef?.namespace === namespace && metadata.name.endsWith(`-${claimRef.uid}`),
    );
    for (const { metadata, spec } of volumes) {
      if (spec.persistentVolumeReclaimPolicy === 'Delete') continue;
      const patch = { spec: { persistentVolumeReclaimPolicy: 'Delete' } };
      await volumeClient.patch(metadata.name, patch, { type: 'merge' });
    }
    remaining = volumes.map(({ metadata }) => `pv/${metadata.name}`);
    if (current !== undefined) remaining.unshift(`namespace/${namespace}`);
    const nodes = volumes.map(({ metadata }) => metadata.annotations?.[selectedNodeAnnotation] ?? '');
    return !hasControllers || (current === undefined && nodes.every((node) => brokenNodes.has(node)));
  };
  let remedy = 'the cluster keeps trying, and `drydock status` shows the errors that it gets';
  try {
    // An interruption does not stop the cleanup.
    await run.until(isFinished, new AbortController().signal);
  } catch (error) {
    if (!isEnvironmentError(error)) throw error;
    remedy = `run this command again once the API works (${error.message})`;
  }
  if (remaining.length === 0) return;
  const found = [`not removed yet: ${listOf(remaining)}`, ...causes].join('; ');
  run.findings.push({ what: 'cleanup', verdict: 'lacking', found, remedy });
}
