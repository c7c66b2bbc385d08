/** Reports the node's CSI drivers and volumes in its Node and CSINode objects. */

import { equalJson } from '../../../api/formats/json.ts';
import { isApiError } from '../../../api/meta/status.ts';
import type { Node } from '../../../api/types/node.ts';
import { compareStrings } from '../../../base/order.ts';
import { Backoff } from '../../../client/backoff.ts';
import { getIfExists } from '../../../client/get-if-exists.ts';
import { csiNodes, nodes } from '../../../client/resources.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { containFailure } from '../../failures.ts';
import type { CsiContext } from './context.ts';

export interface DriverInfo {
  readonly name: string;
  readonly nodeId: string;
  /** 0 means no limit. */
  readonly maxVolumesPerNode: number;
  readonly topology: Readonly<Record<string, string>>;
}

const nodeIdAnnotation = 'csi.volume.kubernetes.io/nodeid';
/** How long the drivers of the previous kubelet process stay listed, so that they can register again. */
const registrationMillisMax = 30_000;
const int32Max = 2 ** 31 - 1;

/** Maintains `status.volumesInUse`. Returns the function to call when the list has changed. */
export function reportVolumesInUse(context: CsiContext, list: () => readonly string[]): () => void {
  const client = context.client.resource(nodes);
  const isCurrent = ({ status }: Node): boolean =>
    equalJson(list().toSorted(compareStrings), status?.volumesInUse ?? []);
  return startReport(context, 'volumesInUse', async (cached) => {
    if (isCurrent(cached)) return;
    const node = await client.get(context.nodeName);
    if (isCurrent(node)) return;
    // The precondition keeps a delayed request from replacing a later list.
    const metadata = { resourceVersion: node.metadata.resourceVersion };
    const status = { volumesInUse: list().toSorted(compareStrings) };
    await client.patch(context.nodeName, { metadata, status }, { type: 'merge', subresource: 'status' });
  });
}

/** Gives the Node a CSINode even if it has no drivers, because add-ons expect one. */
export function ensureCsiNode(context: CsiContext): void {
  const { clock } = context.platform;
  let checked = { uid: '', untilMillis: 0 };
  startReport(context, 'CSINode', async (node) => {
    // A kubelet may not watch CSINodes, so it finds a deletion by polling.
    const { uid } = node.metadata;
    const nowMillis = clock.monotonicMillis();
    if (uid === checked.uid && nowMillis < checked.untilMillis) return;
    await writeCsiNode(context, node, [], true);
    checked = { uid, untilMillis: nowMillis + context.periodMillis };
  });
}

/** Maintains the CSINode and the Node's topology labels. Returns the function to call when the list has changed. */
export function reportDrivers(context: CsiContext, list: () => readonly DriverInfo[]): () => void {
  const {
    client,
    nodeName,
    platform: { clock },
  } = context;
  const startMillis = clock.monotonicMillis();
  const patchNode = (metadata: object) =>
    client.resource(nodes).patch(nodeName, { metadata }, { type: 'merge' });
  return startReport(context, 'CSINode', async (node) => {
    const { labels = {}, annotations = {} } = node.metadata;
    const labelled: DriverInfo[] = [];
    const failures: unknown[] = [];
    // The labels come first, because the provisioner reads those that the CSINode names.
    for (const driver of list()) {
      const missing = Object.entries(driver.topology).filter(([key]) => !Object.hasOwn(labels, key));
      try {
        if (missing.length > 0) await patchNode({ labels: Object.fromEntries(missing) });
        labelled.push(driver);
      } catch (error) {
        failures.push(error);
      }
    }
    const keepsOthers = failures.length > 0 || clock.monotonicMillis() - startMillis < registrationMillisMax;
    const ids = await writeCsiNode(context, node, labelled, keepsOthers);
    const text = ids.length === 0 ? undefined : JSON.stringify(Object.fromEntries(ids));
    if (annotations[nodeIdAnnotation] !== text)
      await patchNode({ annotations: { [nodeIdAnnotation]: text ?? null } });
    if (failures.length > 0) throw failures[0];
  });
}

/** Returns the name and node ID of each listed driver. */
async function writeCsiNode(
  context: CsiContext,
  { metadata: { name, uid } }: Node,
  infos: readonly DriverInfo[],
  keepsOthers: boolean,
) {
  const client = context.client.resource(csiNodes);
  let stored = await getIfExists(client, name);
  const before = (stored?.spec.drivers ?? []).map((entry) => ({
    ...entry,
    topologyKeys: entry.topologyKeys ?? [],
  }));
  const drivers = [
    ...before.filter((entry) => keepsOthers && !infos.some((info) => info.name === entry.name)),
    ...infos.map(entryOf),
  ].toSorted((a, b) => compareStrings(a.name, b.name));
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name, uid }];
  if (stored === undefined) {
    await client.create({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSINode',
      metadata: { name, ownerReferences },
      spec: { drivers },
    });
  } else if (!equalJson(before, drivers) || stored.metadata.ownerReferences?.[0]?.uid !== uid) {
    // The node ID and topology keys of an entry are immutable, so a changed entry is removed first.
    const kept = before.filter((old) =>
      drivers.every(
        (entry) =>
          entry.name !== old.name ||
          (entry.nodeID === old.nodeID && equalJson(entry.topologyKeys, old.topologyKeys)),
      ),
    );
    if (kept.length < before.length) stored = await client.update({ ...stored, spec: { drivers: kept } });
    await client.update({ ...stored, metadata: { ...stored.metadata, ownerReferences }, spec: { drivers } });
  }
  return drivers.map((entry) => [entry.name, entry.nodeID] as const);
}

function entryOf({ name, nodeId, topology, maxVolumesPerNode }: DriverInfo) {
  return {
    name,
    nodeID: nodeId,
    topologyKeys: Object.keys(topology).toSorted(compareStrings),
    ...(maxVolumesPerNode > 0 && { allocatable: { count: Math.min(maxVolumesPerNode, int32Max) } }),
  };
}

/** Calls `write` periodically, when the Node changes, and when the returned function is called. */
function startReport(context: CsiContext, object: string, write: (node: Node) => Promise<void>): () => void {
  const { platform, scope, nodeName, periodMillis, retryMillisMax } = context;
  const wakeup = new Wakeup(platform.clock);
  const backoff = new Backoff(platform.random, { baseMillis: 200, maxMillis: retryMillisMax });
  const notify = (): void => wakeup.notify();
  context.nodes.addHandler({ added: notify, updated: notify });
  scope.add(async (signal) => {
    while (!signal.aborted) {
      try {
        const node = context.nodes.lister.get(nodeName);
        if (node !== undefined) await write(node);
        backoff.reset();
        platform.lastingErrors?.clear('CSI', object);
        await wakeup.wait(periodMillis, signal);
      } catch (error) {
        const problem = containFailure(platform, 'background-task', error, { task: object });
        platform.lastingErrors?.publish({ component: 'CSI', object, cause: problem });
        // Conflicts are routine, because the attach-detach controller writes the Node's status too.
        if (!isApiError(error, 'Conflict') && !isApiError(error, 'AlreadyExists'))
          platform.logger.warn('failed to report CSI state, retrying', { object, problem });
        await platform.clock.sleep(backoff.nextMillis(), signal);
      }
    }
    platform.lastingErrors?.clear('CSI', object);
  });
  return notify;
}
