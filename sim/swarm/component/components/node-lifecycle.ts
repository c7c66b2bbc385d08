import { formatTime } from '../../../../src/api/formats/time.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import { plannedStopAnnotation } from '../../../../src/api/nodes/planned-stop.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { leases, nodes, pods } from '../../../../src/client/resources.ts';
import { nodeLifecycle } from '../../../../src/controllers/nodes/node-lifecycle.ts';
import { defaultControllerTiming, fastControllerTiming } from '../../../../src/controllers/timing.ts';
import { isEvicting, mayEvict, statusOf, zoneOf } from '../../../checks/checkers/cluster/node-rules.ts';
import { hasWaited } from '../../../checks/checkers/workloads/pod-deletion-reasons.ts';
import type { Write } from '../../../checks/checkers/workloads/workload-checker.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { plannedStopGraceMillis } from '../../../checks/rules/scheduling.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import type { Run } from '../run.ts';

/** These rules need the nodes' Leases, which a cluster's history omits. */
const rules = defineRules('node-lifecycle', {
  'waits-grace-period': 'A node becomes Unknown only after a grace period without a heartbeat.',
  'limits-evictions':
    'The nodes of a zone get NoExecute taints 10 s apart, and none while too many are down.',
});
const heartbeatMillis = 9000;
const timing = {
  ...fastControllerTiming,
  nodeMonitorPeriodMillis: 4000,
  nodeMonitorGraceMillis: 20_000,
  nodeStartupGraceMillis: 30_000,
  evictions: defaultControllerTiming.evictions,
};
const conditionTypes = ['MemoryPressure', 'DiskPressure', 'PIDPressure', 'NetworkUnavailable'];

/** A node's label `kubelet` is the Ready status that its kubelet reports, or `dead` or `stopped`. */
export const nodeLifecycleComponent = defineReconciler({
  name: 'node-lifecycle',
  weight: 0.8,
  durationsMillis: [60_000, 200_000],
  writes: [nodes, pods],
  reads: [leases],
  users(random, plan) {
    const names = Array.from({ length: 2 + random.integer(4) }, (_, i) => `node-${i + 1}`);
    const node = () => ({
      metadata: { labels: { kubelet: random.pick(['True', 'True', 'True', 'False', 'dead', 'stopped']) } },
      status: { conditions: [{ type: random.pick(conditionTypes), status: random.pick(['True', 'False']) }] },
    });
    const pod = () => ({
      spec: { nodeName: random.pick(names) },
      status: { conditions: ['Ready', 'Initialized'].map((type) => ({ type, status: 'True' })) },
    });
    const focus = ['metadata.labels', 'spec.taints', 'spec.unschedulable'];
    return [
      ...populate(plan, {
        ref: nodes,
        names,
        base: node,
        focus,
        edits: Array(4).fill('metadata'),
        isStable: true,
        isSparse: random.chance(0.7),
      }),
      ...populate(plan, { ref: pods, names: ['p', 'q'], base: pod, edits: ['status'], isSparse: true }),
      (at) => plan.merge(at, nodes, random.integer(12), { status: node().status }),
    ];
  },
  setUp(run) {
    sendHeartbeats(run);
    run.rules.onWrite(rules['waits-grace-period'], nodes, (write) =>
      write.request.verb !== 'update' || mayBeSilent(write, write.previous!)
        ? undefined
        : `marked ${keyOf(write.object)} as Unknown`,
    );
    const evictions = new Map<string, Write>();
    run.rules.onWrite(rules['limits-evictions'], nodes, (write) => {
      const { object: node, previous, request, view } = write;
      if (isEvicting(previous!) || !isEvicting(node)) return undefined;
      const limiter = [request.host, view.lastList('nodes')?.atMillis, zoneOf(node)].join();
      const last = evictions.get(limiter);
      evictions.set(limiter, write);
      const follows = (a: Write, b: Write) =>
        hasWaited(a, b.request.decidedAfterMillis, 1000 / timing.evictions.usual);
      const isUp = (one: Node) => isNodeReady(one) && keyOf(one) !== keyOf(node);
      const isHeard = (one: Node) => isUp(one) && !(zoneOf(one) === zoneOf(node) && mayBeSilent(write, one));
      const isSafe = view
        .lists(nodes)
        .some((all) => mayEvict(node, all, isUp) || mayEvict(node, all, isHeard));
      return isSafe && (!last || follows(write, last) || follows(last, write))
        ? undefined
        : `tainted ${keyOf(node)}`;
    });
    return {
      controllers: [nodeLifecycle],
      options: { timing },
      waitMillis: () => 2 * plannedStopGraceMillis,
      settlesEarly: true,
      quietMillis: 35_000,
    };
  },
});

function mayBeSilent(write: Write, node: Node): boolean {
  const { view } = write;
  const graceMillis = statusOf(node, 'Ready') ? timing.nodeMonitorGraceMillis : timing.nodeStartupGraceMillis;
  return view.named(leases, 'kube-node-lease', keyOf(node)).some((lease) => {
    const renewedMillis = lease ? view.firstSeenMillis(leases, lease, 'resourceVersion') : 0;
    const heardMillis = Math.max(view.firstSeenMillis(nodes, node, 'uid'), renewedMillis);
    return hasWaited(write, heardMillis, lease?.metadata.annotations ? plannedStopGraceMillis : graceMillis);
  });
}

function sendHeartbeats(run: Run): void {
  const { api } = run;
  run.after(heartbeatMillis, () => sendHeartbeats(run));
  for (const node of api.list(nodes)) {
    const { name, labels: { kubelet = 'True', pressure } = {} } = node.metadata;
    const isStopped = kubelet === 'stopped';
    run.rules.liveNodes.delete(name);
    if (
      kubelet === 'dead' ||
      (isStopped && api.find(leases, `kube-node-lease/${name}`)?.metadata.annotations)
    )
      continue;
    run.rules.liveNodes.add(name);
    // The controller must not depend on the node's clock, which is an hour behind.
    const renewTime = formatTime(api.wallMillis() - 3_600_000);
    const stop = isStopped && { annotations: { [plannedStopAnnotation]: renewTime } };
    api.put(leases, { metadata: { name, namespace: 'kube-node-lease', ...stop }, spec: { renewTime } });
    const conditions = Object.entries({ Ready: kubelet, DiskPressure: pressure }).flatMap(([type, status]) =>
      isStopped || status === undefined || status === statusOf(node, type) ? [] : { type, status },
    );
    if (conditions.length > 0) api.patch(nodes, name, { status: { conditions } }, 'status', 'strategic');
  }
}
