import { failoverConfigMap, parseFailoverSettings } from '../../../../../src/api/nodes/failover-settings.ts';
import { isNodeReady, isNodeSuspect } from '../../../../../src/api/nodes/node-state.ts';
import { isPodActive, isPodReady } from '../../../../../src/api/pods/state.ts';
import type { Node, Taint } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { configMaps } from '../../../../../src/client/resources.ts';
import { cordonTaint, tolerationsOf } from '../scheduling-rules.ts';
import { fitsElsewhere } from './pending-pods.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

const healthTaints: ReadonlySet<string> = new Set([
  'node.kubernetes.io/not-ready',
  'node.kubernetes.io/unreachable',
]);
/** The toleration of health taints that the timing profile replaces. */
const defaultTolerationSeconds = 300;
/** A node that keeps flapping stays suspect for a minute, which is this much longer than the other waits. */
const flappingMillis = 15_000;

/** Live nodes are Ready and untainted. Lost nodes are not, and their pods are marked and evicted. */
export function* nodeDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const [name, node] of snapshot.nodes) {
    const { taints = [], unschedulable = false } = node.spec;
    const effects = taints.filter(({ key }) => healthTaints.has(key)).map(({ effect }) => effect);
    if (unschedulable !== taints.some(({ key }) => key === cordonTaint.key))
      yield discrepancy(
        node,
        unschedulable ? 'is cordoned but not tainted' : 'is still tainted as unschedulable',
      );
    if (snapshot.isLive(name)) {
      if (!isNodeReady(node)) yield discrepancy(node, 'is not Ready although its kubelet runs');
      else if (isNodeSuspect(node))
        yield discrepancy(node, 'is suspect although its kubelet runs', { extraMillis: flappingMillis });
      else if (effects.length > 0)
        yield discrepancy(node, 'is Ready but tainted as not ready or unreachable');
    } else if (isNodeReady(node)) yield discrepancy(node, 'is Ready although no kubelet runs for it');
    else if (!effects.includes('NoSchedule')) yield discrepancy(node, 'is lost but has no NoSchedule taint');
    else if (!effects.includes('NoExecute') && mustEvict(node, snapshot)) {
      const extraMillis = (1000 * snapshot.nodes.size) / snapshot.model.timing.controllers.evictions.usual;
      yield discrepancy(node, 'is lost but has no NoExecute taint', { extraMillis });
    }
  }
  for (const pod of snapshot.pods) yield* podDiscrepancies(pod, snapshot);
}

function* podDiscrepancies(pod: Pod, snapshot: Snapshot): Iterable<Discrepancy> {
  const { nodeName } = pod.spec;
  if (nodeName === undefined) return;
  const node = snapshot.nodes.get(nodeName);
  if (node === undefined) {
    if (pod.metadata.deletionGracePeriodSeconds !== 0)
      yield discrepancy(pod, `is bound to ${nodeName}, which does not exist`);
    return;
  }
  if (!snapshot.isLive(nodeName) && isPodReady(pod))
    yield discrepancy(pod, `is Ready on the lost node ${nodeName}`);
  if (!isPodActive(pod)) return;
  for (const taint of node.spec.taints ?? []) {
    const extraMillis = taint.effect === 'NoExecute' ? toleratedMillis(pod, taint, snapshot) : Infinity;
    if (extraMillis <= waitMillisMax)
      yield discrepancy(pod, `was not evicted from ${nodeName} for the taint ${taint.key}`, { extraMillis });
  }
}

function toleratedMillis(pod: Pod, taint: Taint, snapshot: Snapshot): number {
  const seconds = tolerationsOf(taint, pod.spec.tolerations).map(
    ({ tolerationSeconds = Infinity }) => tolerationSeconds,
  );
  const isDefault = seconds.every((one) => one === defaultTolerationSeconds);
  return healthTaints.has(taint.key) && isDefault
    ? evictionDelayMillis(pod, snapshot)
    : 1000 * Math.max(0, ...seconds);
}

function evictionDelayMillis(pod: Pod, snapshot: Snapshot): number {
  const { state, model, nowMillis } = snapshot;
  const { evictionAfterMillis } = model.timing.controllers;
  const contacts = state.contacts.at(nowMillis);
  if (contacts === undefined) return evictionAfterMillis;
  const { data } = state.get(configMaps, failoverConfigMap.namespace, failoverConfigMap.name) ?? {};
  return Math.max(
    parseFailoverSettings(data).evictionDelayMillis ?? evictionAfterMillis,
    contacts.older.size > 0 ? evictionAfterMillis : 0,
    fitsElsewhere(pod, snapshot) ? 0 : 1000 * defaultTolerationSeconds,
  );
}

/** Evictions stop if all nodes are lost, and slow down or stop in a zone that has lost most but not all. */
function mustEvict(node: Node, snapshot: Snapshot): boolean {
  const all = [...snapshot.nodes.values()];
  const isLive = ({ metadata }: Node): boolean => snapshot.isLive(metadata.name);
  const zone = all.filter((other) => zoneOf(other) === zoneOf(node));
  const lost = zone.filter((other) => !isLive(other)).length;
  return all.some(isLive) && (lost === zone.length || lost < 3 || lost / zone.length < 0.55);
}

function zoneOf({ metadata: { labels = {} } }: Node): string {
  return [labels['topology.kubernetes.io/region'], labels['topology.kubernetes.io/zone']].join();
}
