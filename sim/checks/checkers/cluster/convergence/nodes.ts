import { failoverConfigMap, parseFailoverSettings } from '../../../../../src/api/nodes/failover-settings.ts';
import { isNodeReady, isNodeSuspect } from '../../../../../src/api/nodes/node-state.ts';
import { isPlannedStop } from '../../../../../src/api/nodes/planned-stop.ts';
import { isPodActive, isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { configMaps, leases } from '../../../../../src/client/resources.ts';
import { defaultTolerationSeconds, toleratedMillis } from '../../workloads/eviction-delay.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { strandedMillis } from '../../workloads/pod-deletion-reasons.ts';
import { dueTaints, isEvicting, managedTaints, mayEvict, statusOf } from '../node-rules.ts';
import { fitsElsewhere } from './pending-pods.ts';
import { discrepancy, mismatch, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

/** A node that keeps flapping stays suspect for a minute, which is this much longer than the other waits. */
const flappingMillis = 15_000;

export function* healthDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const [name, node] of snapshot.nodes) {
    if (!snapshot.isLive(name)) {
      if (isNodeReady(node)) yield discrepancy(node, 'is Ready although no kubelet runs for it');
      else yield* mismatch(node, 'Ready', statusOf(node, 'Ready'), 'Unknown');
      for (const type of ['MemoryPressure', 'DiskPressure', 'PIDPressure'])
        yield* mismatch(node, type, statusOf(node, type) ?? 'Unknown', 'Unknown');
    } else if (!isNodeReady(node) && snapshot.runs('kubelet'))
      yield discrepancy(node, 'is not Ready although its kubelet runs');
    else if (isNodeSuspect(node))
      yield discrepancy(node, 'is suspect although its kubelet runs', { extraMillis: flappingMillis });
  }
}

export function* taintDiscrepancies({ nodes, pods, model }: Snapshot): Iterable<Discrepancy> {
  const all = [...nodes.values()];
  const { evictions, nodeMonitorPeriodMillis } = model.timing.controllers;
  const extraMillis = all.length * (1000 / evictions.usual + nodeMonitorPeriodMillis);
  for (const [name, node] of nodes) {
    const evicts = isEvicting(node) && all.some(isNodeReady);
    yield* mismatch(node, 'the taints', managedTaints(node), dueTaints(node, evicts));
    if (isNodeReady(node)) continue;
    if (!isEvicting(node) && mayEvict(node, all, isNodeReady))
      yield discrepancy(node, 'is not Ready but has no NoExecute taint', { extraMillis });
    for (const pod of pods.filter((one) => one.spec.nodeName === name && isPodReady(one)))
      yield discrepancy(pod, `is Ready on the lost node ${name}`);
  }
}

export function* evictionDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods.filter(isPodActive)) {
    const node = snapshot.nodes.get(pod.spec.nodeName ?? '');
    if (node === undefined || toleratedMillis(pod, node, 0) === Infinity) continue;
    const extraMillis = toleratedMillis(pod, node, evictionDelayMillis(pod, snapshot));
    // Waiting is cheap without kubelets.
    if (extraMillis <= (snapshot.runs('kubelet') ? waitMillisMax : 1000 * defaultTolerationSeconds))
      yield discrepancy(pod, `was not evicted after its toleration of ${extraMillis}ms`, { extraMillis });
  }
}

export function* abandonedPodDiscrepancies({ nodes, pods, model, state }: Snapshot): Iterable<Discrepancy> {
  const timing = model.timing.controllers;
  for (const pod of pods) {
    if (pod.metadata.deletionGracePeriodSeconds === 0 && isPodTerminal(pod)) continue;
    const { nodeName = '' } = pod.spec;
    const extraMillis = nodeName ? strandedMillis(nodes.get(nodeName), timing) : 0;
    if (nodeName && !nodes.has(nodeName))
      yield discrepancy(pod, `is bound to ${nodeName}, which does not exist`, {
        extraMillis: timing.missingNodeQuarantineMillis,
        excusedUntilMillis: lastRemovalMillis(nodeName, state),
      });
    else if (isTerminating(pod) && extraMillis < Infinity)
      yield discrepancy(pod, `was not failed and deleted by force after ${extraMillis}ms`, { extraMillis });
  }
}

/** A node that existed only between two samples also restarts the collector's quarantine. */
function lastRemovalMillis(name: string, { history }: Snapshot['state']): number {
  const ends = Array.from(history.ofKind('Node'), (track) => track.at(-1)!);
  return Math.max(
    0,
    ...ends.filter(({ object }) => object.metadata.name === name).map((end) => end.atMillis),
  );
}

function evictionDelayMillis(pod: Pod, snapshot: Snapshot): number {
  const { state, model, nowMillis } = snapshot;
  const { evictionAfterMillis } = model.timing.controllers;
  const contacts = state.contacts.at(nowMillis);
  if (contacts === undefined) return evictionAfterMillis;
  const { data } = state.get(configMaps, failoverConfigMap.namespace, failoverConfigMap.name) ?? {};
  const wasStopped = isPlannedStop(state.get(leases, 'kube-node-lease', pod.spec.nodeName ?? ''));
  return Math.max(
    parseFailoverSettings(data).evictionDelayMillis ?? evictionAfterMillis,
    fitsElsewhere(pod, snapshot) && !wasStopped ? 0 : 1000 * defaultTolerationSeconds,
  );
}
