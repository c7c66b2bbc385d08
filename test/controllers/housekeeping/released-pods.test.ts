import { afterEach, expect, it } from 'vitest';

import { podGarbageCollector } from '../../../src/controllers/housekeeping/pod-garbage-collector.ts';
import { meta } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

let lab;
afterEach(() => lab.stop());

const unreachable = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };
const outOfService = { key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' };
const declared = { 'drydock.dev/replace-on-eviction': 'true' };

it.each([
  ['a StatefulSet that allows it', { annotations: declared }, true],
  ['that, with a shared volume', { annotations: declared, mode: 'ReadWriteMany' }, true],
  ['that, with an exclusive volume', { annotations: declared, mode: 'ReadWriteOnce' }, false],
  ['that, as in Kubernetes', { annotations: declared, isKubernetes: true }, false],
  ['another StatefulSet', {}, false],
  ['that, on a node that is out of service', { mode: 'ReadWriteOnce', taint: outOfService }, true],
])(
  "a lost node's pod of %s is released at its eviction only if that is safe or allowed",
  async (_name, given, isReleased) => {
    const { annotations, mode, taint = unreachable, isKubernetes } = given;
    const findMovablePods = isKubernetes ? undefined : async () => new Set();
    lab = new ControllerHarness(withContext(podGarbageCollector, { findMovablePods }));
    const put = (collection, apiVersion, kind, object) =>
      lab.server.put(collection, { apiVersion, kind, ...object });
    put('/api/v1/nodes', 'v1', 'Node', {
      metadata: { name: 'lost' },
      spec: { taints: [taint] },
      status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
    });
    put('/api/v1/persistentvolumeclaims', 'v1', 'PersistentVolumeClaim', {
      metadata: meta('data'),
      spec: { accessModes: [mode] },
    });
    const set = put('/apis/apps/v1/statefulsets', 'apps/v1', 'StatefulSet', {
      metadata: meta('db', { annotations }),
      spec: {},
    });
    const owner = {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      name: 'db',
      uid: set.metadata.uid,
      controller: true,
    };
    const volumes = mode ? [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] : [];
    const pod = put('/api/v1/pods', 'v1', 'Pod', {
      metadata: meta('db-0', { ownerReferences: [owner] }),
      spec: { nodeName: 'lost', containers: [], volumes },
    });
    await lab.advanceSeconds(41);
    expect(lab.pods()).toHaveLength(1);
    const deletion = { deletionTimestamp: '2026-09-21T14:31:00Z', deletionGracePeriodSeconds: 30 };
    put('/api/v1/pods', 'v1', 'Pod', { ...pod, metadata: { ...pod.metadata, ...deletion } });
    // The harness's own steps would act as the kubelet.
    await lab.platform.clock.advance(isReleased ? 500 : 60_000);
    expect(lab.pods()).toHaveLength(isReleased ? 0 : 1);
  },
);
