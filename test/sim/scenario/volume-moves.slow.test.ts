import { describe, expect, it } from 'vitest';

import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';

const runsOn = (node: string) =>
  `{cel: "pods.exists(p, has(p.spec.nodeName) && p.spec.nodeName == '${node}' && p.status.phase == 'Running')"}`;
const outOfService =
  'patch: {node: agent-1, merge: {spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}}}';
const forceDelete = 'delete: {pod: db-0, grace-period: 0s}';

/** Runs the steps, a second apart, once a StatefulSet uses its disk on agent-1. */
function run(steps: readonly string[], node: string, driver = '') {
  const text = `
name: volume-moves
cluster: {servers: 1, agents: 2, control-plane: lean, provider: disks}
objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, volumeBindingMode: ${driver ? 'WaitForFirstConsumer' : 'Immediate'}}
  ${driver}
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - {weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [agent-1]}]}}
          containers: [{name: main, image: db, volumeMounts: [{name: data, mountPath: /data}]}]
      volumeClaimTemplates:
        - metadata: {name: data}
          spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
timeline:
  - {when: ${runsOn('agent-1')}, cordon: agent-1}
${steps.map((step) => `  - {at: +1s, ${step}}`).join('\n')}
  - {when: ${runsOn(node)}, within: 7m, heal: all}
expect: {finally: [{settled: true}], within: 2m}
duration: 1s`;
  return runTimedSimulation(readScenario(text, 'volume-moves.yaml', '.'), { seed: 1 });
}

describe('a ReadWriteOnce disk', () => {
  it('is provisioned by a driver that reports its capacity', async () => {
    const driver =
      '- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: disk.example.com}, spec: {storageCapacity: true}}';
    expect((await run([], 'agent-1', driver)).violations).toEqual([]);
  });

  it.each([
    ['is mounted again after a reboot', ['restart: agent-1'], 'agent-1', 0],
    ['leaves a node that is out of service', ['cut: agent-1', outOfService], 'agent-2', 0],
    ['leaves a lost node six minutes after its pod', ['cut: agent-1', forceDelete], 'agent-2', 360],
    [
      'waits for a driver that hangs past the deadline',
      ['slow-backend: {host: agent-1, backend: csi, by: 130s, for: 140s}', forceDelete],
      'agent-2',
      140,
    ],
  ])('%s', async (_name, steps, node, seconds) => {
    const { violations, simulatedMillis } = await run(steps, node);
    expect(violations).toEqual([]);
    expect(simulatedMillis / 1000 - seconds).toSatisfy((rest) => rest > 0 && rest < 120);
  });
});
