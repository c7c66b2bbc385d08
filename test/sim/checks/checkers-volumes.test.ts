import { expect, it } from 'vitest';

import { VolumeRules } from '../../../sim/checks/checkers/cluster/volume-rules.ts';
import { ObservationBus } from '../../../sim/cluster/observations.ts';
import { attachmentName } from '../../../src/api/storage/attachment-name.ts';

const volume = { driver: 'example.com', volumeHandle: 'd' };

/** Runs steps of the form `ACTION NODE`. Each node has one pod that uses the volume. */
function check(steps: string): string {
  const bus = new ObservationBus(() => 0, [new VolumeRules()]);
  let revision = 0;
  const put = (kind: string, name: string, fields: object, change = 'ADDED') => {
    const apiVersion = /CSINode|Attachment/.test(kind) ? 'storage.k8s.io/v1' : 'v1';
    bus.emit({
      type: 'object-changed',
      change,
      revision: ++revision,
      object: { apiVersion, kind, metadata: { name, uid: name }, ...fields },
    });
  };
  put('CSINode', 'drivers', {});
  put('PersistentVolume', 'pv', { spec: { csi: volume, accessModes: ['ReadWriteOnce'] } });
  put('PersistentVolumeClaim', 'claim', { spec: { volumeName: 'pv' } });
  let reboots = 0;
  for (const [action, node] of steps.split(', ').map((step) => step.split(' '))) {
    const [pod, before] = [`pod-${node}`, reboots];
    if (action === 'reboot') reboots++;
    else if (action === 'delete') put('Node', node, { spec: {} }, 'DELETED');
    else if (action.endsWith('tach'))
      put(
        'VolumeAttachment',
        attachmentName(volume, node),
        { spec: { nodeName: node }, status: { attached: true } },
        action === 'attach' ? 'ADDED' : 'DELETED',
      );
    else if (action === 'start') {
      put('Pod', pod, {
        spec: {
          containers: [{ name: 'c', volumeMounts: [{ name: 'v' }] }],
          volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'claim' } }],
        },
      });
      bus.emit({
        type: 'container-changed',
        change: 'started',
        process: { node, pod, podUid: pod, container: 'c' },
      });
    } else
      bus.emit({
        type: 'volume-called',
        node,
        volume,
        call: { action, path: `/${pod}`, isWritable: true },
        isLost: () => reboots > before,
      });
  }
  return bus.violations[0]?.message ?? 'passes';
}

const mount = (node: string) => `attach ${node}, stage ${node}, publish ${node}`;

it.each([
  [`${mount('a')}, unpublish a, unstage a, detach a, ${mount('b')}, start b`, 'passes'],
  [`${mount('a')}, delete a, detach a, ${mount('b')}`, 'passes'],
  [`${mount('a')}, ${mount('b')}`, 'on b became writable while it was writable on a'],
  [`${mount('a')}, detach a`, 'detached from a while it was staged'],
  ['stage a', 'without being attached'],
  ['attach a, publish a', 'without being staged'],
  [`${mount('a')}, unstage a`, 'unstaged while it was published'],
  [`${mount('a')}, start a, unpublish a`, 'unpublished while container c'],
  [`${mount('a')}, reboot a, start a`, 'before volume pv was published'],
])('volume-rules after %s: %s', (steps, result) => {
  expect(check(steps)).toContain(result);
});
