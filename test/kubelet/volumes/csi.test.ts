import { describe, expect, it, vi } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { grpcCode } from '../../../src/grpc/status.ts';
import { PluginError } from '../../../src/kubelet/plugins/plugin-client.ts';
import { openEmpty } from '../../../src/kubelet/runtime/files.ts';
import { writeText } from '../../../src/kubelet/runtime/isolation/host-access.ts';
import { getText, withSimulatedKubelet } from '../kubelet-fixture.ts';
import { root } from '../plugin-fixture.ts';
import { driverName, withCsi } from './csi-fixture.ts';

const target = `${root}/pods/a/volumes/kubernetes.io~csi/pv-d/mount`;
const failing = (code: keyof typeof grpcCode) => () =>
  Promise.reject(new PluginError('no luck', grpcCode[code]));

/** Starts the driver, and the pod `a` with the claim `d`. */
async function start(lab, { driver = {}, volume = {}, pod = {}, source = 'd' } = {}) {
  const stop = await lab.startDriver(driver);
  lab.bind('d', volume);
  lab.run('a', source, pod);
  await lab.sleep(5);
  return stop;
}

describe('registration', () => {
  it('follows a driver through its start, a restart between two scans, and its removal', () =>
    withCsi(async (lab) => {
      const listed = () => lab.api.get('csinodes', 'node-1').spec.drivers;
      let stop = await lab.startDriver();
      await lab.sleep(3);
      expect(listed()).toEqual([
        { name: driverName, nodeID: 'id-1', topologyKeys: ['example.com/rack'], allocatable: { count: 7 } },
      ]);
      expect(lab.node().metadata).toMatchObject({
        labels: { 'example.com/rack': 'r1' },
        annotations: { 'csi.volume.kubernetes.io/nodeid': `{"${driverName}":"id-1"}` },
      });
      await stop();
      stop = await lab.startDriver({ spec: { nodeAllocatableUpdatePeriodSeconds: 10 } });
      await lab.sleep(3);
      expect(lab.requests('NotifyRegistrationStatus').map((each) => each.pluginRegistered)).toEqual([
        true,
        true,
      ]);
      lab.hooks.NodeGetInfo = () => ({ nodeId: 'id-1', maxVolumesPerNode: 3 });
      await lab.sleep(30);
      expect(listed()[0].allocatable.count).toBe(3);
      await stop();
      await lab.sleep(3);
      expect(listed()).toEqual([]);
    }));

  it('does not poll while idle, unless the directory cannot be watched', () =>
    withCsi(async (lab) => {
      const { disk, files } = lab.world.platform;
      await lab.startDriver();
      await lab.sleep(5);
      const list = vi.spyOn(disk, 'list');
      const scans = () => list.mock.calls.filter(([path]) => path.endsWith('plugins_registry')).length;
      await lab.sleep(50);
      expect(scans()).toBe(0);
      files.watch = () => undefined;
      await lab.sleep(30);
      expect(scans()).toBeGreaterThan(15);
    }));

  it.each([
    ['plugins of type "DRAPlugin"', { type: 'DRAPlugin' }],
    ['expected 1.x', { supportedVersions: ['0.3.0'] }],
    ['invalid CSI driver name', { name: '../x' }],
    ['invalid endpoint', { endpoint: 'csi.sock' }],
    ['empty node ID', {}, {}],
    [
      'topology value collision',
      {},
      { nodeId: 'n', accessibleTopology: { segments: [{ key: 'zone', value: 'b' }] } },
    ],
  ])('rejects a plugin with: %s', (message, info, nodeInfo) =>
    withCsi(async (lab) => {
      lab.hooks.NodeGetInfo = () => nodeInfo;
      await lab.startDriver({ info });
      await lab.sleep(3);
      expect(lab.requests('NotifyRegistrationStatus')[0]).toMatchObject({
        pluginRegistered: false,
        error: expect.stringContaining(message),
      });
    }),
  );

  it('reports a CSINode and a provider ID, but does not load CSI, on a node without drivers', async () => {
    const openCsi = vi.fn();
    await withSimulatedKubelet(
      async ({ api, apply, world, status }) => {
        apply(
          'a',
          { does: 'exit', code: 0 },
          {
            spec: {
              restartPolicy: 'Never',
              volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'd' } }],
            },
          },
        );
        await world.platform.clock.sleep(5_000);
        expect(status('a').phase).toBe('Succeeded');
        const { metadata, spec } = api.get('nodes', 'node-1');
        expect(spec.providerID).toBe('mock:///a');
        expect(api.get('csinodes', 'node-1')).toMatchObject({
          metadata: { ownerReferences: [{ uid: metadata.uid }] },
          spec: { drivers: [] },
        });
        api.delete('csinodes', 'node-1', undefined, 0);
        await world.platform.clock.sleep(120_000);
        expect(api.get('csinodes', 'node-1')?.spec).toEqual({ drivers: [] });
      },
      { openCsi, providerId: 'mock:///a' },
    );
    expect(openCsi).not.toHaveBeenCalled();
  });
});

describe('a persistent volume', () => {
  it('is in use from before it is staged until its last pod has left', () =>
    withCsi(async (lab) => {
      for (const name of ['stage', 'publish'])
        lab.api.put('secrets', { metadata: { name, namespace: 'other' }, data: { key: btoa(name) } });
      const csi = {
        fsType: 'xfs',
        volumeAttributes: { tier: 'gold' },
        nodeStageSecretRef: { name: 'stage', namespace: 'other' },
        nodePublishSecretRef: { name: 'publish', namespace: 'other' },
      };
      await start(lab, {
        driver: { spec: { attachRequired: true } },
        volume: { csi, mountOptions: ['noatime'] },
      });
      expect([lab.order(), lab.status('a').phase]).toEqual(['', 'Pending']);
      lab.attach('d');
      await lab.sleep(0.5);
      const common = {
        volumeId: 'd',
        publishContext: { lun: '3' },
        stagingTargetPath: expect.stringMatching(
          /\/plugins\/kubernetes.io\/csi\/disks.example.com\/\w{64}\/globalmount$/,
        ),
        volumeCapability: { mount: { fsType: 'xfs', mountFlags: ['noatime'] }, accessMode: { mode: 1 } },
      };
      expect(lab.requests('NodeStageVolume')).toMatchObject([{ ...common, secrets: { key: 'stage' } }]);
      expect(lab.requests('NodePublishVolume')).toMatchObject([
        { ...common, secrets: { key: 'publish' }, targetPath: target },
      ]);
      expect(lab.requests('NodePublishVolume')[0].volumeContext).toEqual({ tier: 'gold' });
      expect(lab.containerConfig().mounts[0]).toEqual({
        hostPath: target,
        containerPath: '/v',
        readOnly: false,
      });
      expect(lab.events('a')).not.toContain('FailedMount');
      lab.run('b', 'd');
      await lab.sleep(2);
      lab.hooks.NodeUnstageVolume = () => lab.sleep(5);
      for (const name of ['a', 'b']) lab.remove(name);
      await lab.sleep(3);
      expect(lab.node().status.volumesInUse).toEqual([`kubernetes.io/csi/${driverName}^d`]);
      await lab.sleep(5);
      expect(lab.order()).toBe('Stage Publish Publish Unpublish Unpublish Unstage');
      expect(lab.node().status.volumesInUse).toEqual([]);
      for (const directory of ['/data/csi', `${root}/pods`])
        expect(await lab.world.platform.disk.list(directory)).toEqual([]);
    }));

  it('is released before the machine shuts down', () =>
    withCsi(async (lab) => {
      await start(lab, { driver: { spec: { attachRequired: true } } });
      lab.attach('d');
      await lab.sleep(2);
      lab.hooks.NodeUnstageVolume = () => lab.sleep(3);
      lab.machine.isStopping = true;
      await lab.restart(() => expect(lab.node().status.volumesInUse).toEqual([]));
      expect(lab.order()).toBe('Stage Publish Unpublish Unstage');
    }));

  it('is staged again after a forced detach, once the earlier pod has left', () =>
    withCsi(async (lab) => {
      await start(lab, { driver: { spec: { attachRequired: true } } });
      lab.attach('d');
      await lab.sleep(2);
      lab.attach('d');
      lab.run('b', 'd');
      await lab.sleep(2);
      expect(lab.events('b')).toContain('was detached');
      lab.remove('a');
      await lab.sleep(5);
      expect(lab.order()).toBe('Stage Publish Unpublish Unstage Stage Publish');
    }));

  it('is a device in Block mode, and cannot be mounted', () =>
    withCsi(async (lab) => {
      await start(lab, {
        volume: { volumeMode: 'Block', csi: { readOnly: true } },
        pod: { container: { volumeDevices: [{ name: 'v', devicePath: '/dev/v' }] } },
      });
      const hostPath = `${root}/plugins/kubernetes.io/csi/volumeDevices/publish/pv-d/a`;
      expect(lab.requests('NodePublishVolume')).toMatchObject([
        { targetPath: hostPath, readonly: true, volumeCapability: { block: {}, mount: undefined } },
      ]);
      expect(lab.containerConfig().devices).toEqual([
        { hostPath, containerPath: '/dev/v', permissions: 'r' },
      ]);
      lab.run('b', 'd');
      await lab.sleep(2);
      expect(lab.events('b')).toContain('has volumeMode Block, but is specified in volumeMounts');
    }));

  it('serves one pod at a time with ReadWriteOncePod', () =>
    withCsi(async (lab) => {
      await start(lab, {
        driver: { capabilities: ['SINGLE_NODE_MULTI_WRITER'] },
        volume: { accessModes: ['ReadWriteOncePod'] },
      });
      lab.run('b', 'd');
      await lab.sleep(3);
      expect(lab.events('b')).toContain('already in use by another pod');
      lab.remove('a');
      await lab.sleep(5);
      expect(lab.order()).toBe('Publish Unpublish Publish');
      expect(lab.requests('NodePublishVolume')[0].volumeCapability.accessMode.mode).toBe(6);
    }));

  const ext4 = { csi: { fsType: 'ext4' } };
  it.each([
    [{}, ext4, 'kubelet'],
    [{}, {}, 'neither'],
    [{}, { ...ext4, accessModes: ['ReadWriteMany'] }, 'neither'],
    [{ spec: { fsGroupPolicy: 'File' } }, {}, 'kubelet'],
    [{ spec: { fsGroupPolicy: 'None' } }, ext4, 'neither'],
    [{ capabilities: ['VOLUME_MOUNT_GROUP'] }, ext4, 'driver'],
  ])('with %j and %j gets its fsGroup from: %s', (driver, volume, actor) =>
    withCsi(async (lab) => {
      await start(lab, { driver, volume, pod: { securityContext: { fsGroup: 42 } } });
      expect((await lab.world.platform.files.describe(target)).group).toBe(actor === 'kubelet' ? 42 : 0);
      expect(lab.requests('NodePublishVolume')[0].volumeCapability.mount.volumeMountGroup).toBe(
        actor === 'driver' ? '42' : '',
      );
    }),
  );

  it("reports the driver's statistics", () =>
    withCsi(async (lab) => {
      await start(lab, { driver: { capabilities: ['GET_VOLUME_STATS'] } });
      const metrics = await getText(lab.world, lab.logPort, '/metrics');
      expect(metrics).toContain(
        'kubelet_volume_stats_used_bytes{namespace="default",persistentvolumeclaim="d"} 300',
      );
      expect(metrics).not.toContain('kubelet_volume_stats_inodes');
      const { pods } = JSON.parse((await getText(lab.world, lab.logPort, '/stats/summary')).slice(4));
      expect(pods[0].volume).toMatchObject([{ name: 'v', availableBytes: 650, pvcRef: { name: 'd' } }]);
    }));

  const pending = { allocatedResourceStatuses: { storage: 'NodeResizePending' } };
  it.each([
    ['ReadWriteOnce', pending, undefined, ['2Ki', undefined]],
    ['ReadWriteOnce', pending, failing('outOfRange'), ['1Ki', 'NodeResizeInfeasible']],
    ['ReadWriteMany', { capacity: { storage: '2Ki' } }, undefined, ['2Ki', undefined]],
  ])('%s is expanded once after its claim reports %j (%#)', (mode, change, hook, expected) =>
    withCsi(async (lab) => {
      await start(lab, {
        driver: { capabilities: ['EXPAND_VOLUME'] },
        volume: { accessModes: [mode], capacity: { storage: '2Ki' } },
      });
      expect(lab.order()).toBe('Publish');
      lab.hooks.NodeExpandVolume = hook;
      const claim = () => lab.api.get('persistentvolumeclaims', 'd', 'default');
      lab.api.put('persistentvolumeclaims', { ...claim(), status: { ...claim().status, ...change } });
      await lab.sleep(30);
      expect(lab.requests('NodeExpandVolume')).toMatchObject([
        { volumePath: target, capacityRange: { requiredBytes: 2048 } },
      ]);
      const { capacity, allocatedResourceStatuses } = claim().status;
      expect([capacity.storage, allocatedResourceStatuses?.storage]).toEqual(expected);
    }),
  );
});

describe('an inline volume', () => {
  const source = {
    csi: { driver: driverName, volumeAttributes: { 'csi.storage.k8s.io/pod.name': 'other' } },
  };

  it.each(['volumeContext', 'secrets'])(
    'is republished with pod information, and fresh tokens in %s',
    (field) =>
      withCsi(async (lab) => {
        const spec = {
          volumeLifecycleModes: ['Ephemeral'],
          attachRequired: true,
          podInfoOnMount: true,
          requiresRepublish: true,
          tokenRequests: [{ audience: 'vault', expirationSeconds: 10 }],
          serviceAccountTokenInSecrets: field === 'secrets',
        };
        await start(lab, { driver: { spec }, source });
        await lab.sleep(10);
        expect(lab.order()).toBe('Publish Publish');
        const requests = lab.requests('NodePublishVolume');
        expect(
          requests.map(
            (each) => JSON.parse(each[field]['csi.storage.k8s.io/serviceAccount.tokens']).vault.token,
          ),
        ).toEqual(['token-1', 'token-2']);
        expect(requests[0].volumeContext).toMatchObject({
          'csi.storage.k8s.io/pod.name': 'a',
          'csi.storage.k8s.io/ephemeral': 'true',
        });
      }),
  );

  it('needs the mode Ephemeral', () =>
    withCsi(async (lab) => {
      await start(lab, { source });
      expect(lab.events('a')).toContain('volume mode "Ephemeral" not supported');
      expect(lab.order()).toBe('');
    }));
});

describe('failures', () => {
  it.each([
    ['fsGroup', { securityContext: { fsGroup: 7 } }],
    ['a subPath', { container: { volumeMounts: [{ name: 'v', mountPath: '/v', subPath: 's' }] } }],
  ])('a mount that hangs is not accessed for %s until it responds', (_feature, pod) =>
    withCsi(async (lab) => {
      const { files, processes } = lab.world.platform;
      const exit = Promise.withResolvers();
      const spawn = vi.spyOn(processes, 'spawn').mockResolvedValue({ exited: exit.promise, signal() {} });
      const resolve = vi.spyOn(files, 'resolve');
      await start(lab, { driver: { spec: { fsGroupPolicy: 'File' } }, pod });
      await lab.sleep(40);
      expect(lab.events('a')).toContain(`${target} does not respond`);
      expect(resolve).not.toHaveBeenCalledWith(target);
      expect(spawn).toHaveBeenCalledOnce();
      exit.resolve({ exitCode: 0 });
      await lab.sleep(5);
      expect(resolve).toHaveBeenCalledWith(target);
      expect(lab.status('a').phase).toBe('Running');
    }),
  );

  it.each(['disconnected', 'unmounted'])('a container restarts only after its %s volume is back', (fault) =>
    withCsi(async (lab) => {
      const { disk, processes } = lab.world.platform;
      let state;
      const setMount = (next) => {
        state = next;
        const path = state === 'unmounted' ? '/other' : target;
        return writeText(disk, '/proc/self/mountinfo', `2 1 0:9 / ${path} rw - fuse ceph-fuse rw\n`);
      };
      vi.spyOn(processes, 'spawn').mockImplementation(async ({ output }) => {
        if (state !== 'disconnected') return { exited: Promise.resolve({ exitCode: 0 }) };
        output('stderr', encodeUtf8('stat: Transport endpoint is not connected'));
        return { exited: Promise.resolve({ exitCode: 1 }) };
      });
      await disk.makeDirectory('/proc/self');
      await (await openEmpty(disk, '/proc/self/mountinfo')).close();
      await setMount('mounted');
      await start(lab, { pod: { program: { does: 'exit', code: 1 } } });
      expect(lab.order()).toBe('Stage Publish');

      // The driver reports success, but repairs nothing.
      await setMount(fault);
      await lab.sleep(2);
      const { restartCount } = lab.container('a');
      await lab.sleep(10);
      expect(lab.container('a').restartCount).toBe(restartCount);
      expect(lab.events('a')).toContain(`the mount at ${target} is lost`);
      expect(lab.order()).toMatch(/^Stage Publish( Unpublish Unstage Stage Publish){1,20}$/);

      lab.hooks.NodePublishVolume = async () => void (await setMount('mounted'));
      await lab.sleep(20);
      expect(lab.container('a').restartCount).toBeGreaterThan(restartCount);
    }),
  );

  it('a restarted kubelet does not create the staging path again, which fails on a broken mount', () =>
    withCsi(async (lab) => {
      await start(lab);
      const makeDirectory = vi.spyOn(lab.world.platform.disk, 'makeDirectory');
      await lab.restart(() => {});
      await lab.sleep(5);
      expect(makeDirectory).not.toHaveBeenCalledWith(lab.requests('NodeStageVolume')[1].stagingTargetPath);
    }));

  it('a call that hangs gives an event, blocks no other volume, and is undone', () =>
    withCsi(async (lab) => {
      lab.hooks.NodePublishVolume = ({ volumeId }) => (volumeId === 'd' ? new Promise(() => {}) : undefined);
      await start(lab);
      lab.bind('e');
      lab.run('b', 'e');
      await lab.sleep(20);
      expect(lab.status('b').phase).toBe('Running');
      expect(lab.events('a')).toContain('has not responded to NodePublishVolume');
      lab.remove('a');
      await lab.sleep(100);
      expect(lab.events('a')).toContain('DeadlineExceeded');
      expect(lab.requests('NodeUnpublishVolume')).toMatchObject([{ targetPath: target }]);
      expect(lab.status('a')).toBeUndefined();
    }));

  it.each([
    [undefined, 'not found in the list of registered CSI drivers'],
    ['NodeStageVolume', 'InvalidArgument desc = no luck'],
    ['NodePublishVolume', 'InvalidArgument desc = no luck'],
  ])('a pod whose volume was never mounted can be deleted (%s)', (method, message) =>
    withCsi(async (lab) => {
      for (const name of [method, 'NodeUnpublishVolume']) lab.hooks[name] = failing('invalidArgument');
      await start(lab, { volume: method ? {} : { csi: { driver: 'missing' } } });
      await lab.sleep(20);
      expect(lab.events('a')).toContain(message);
      lab.remove('a');
      await lab.sleep(3);
      expect(lab.status('a')).toBeUndefined();
      expect(await lab.world.platform.disk.list('/data/csi')).toEqual([]);
    }),
  );

  it('data that a driver leaves at the target is kept, and so is the pod', () =>
    withCsi(async (lab) => {
      await start(lab, {
        pod: { container: { volumeMounts: [{ name: 'v', mountPath: '/v', subPath: 'db' }] } },
      });
      expect(lab.containerConfig().mounts[0].hostPath).toBe(`${target}/db`);
      lab.remove('a');
      await lab.sleep(5);
      expect(lab.events('a')).toContain('FailedUnMount');
      expect(lab.status('a')).toBeDefined();
      await lab.world.platform.files.removeDirectory(`${target}/db`);
      await lab.sleep(5);
      expect(lab.status('a')).toBeUndefined();
    }));

  it('a restarted kubelet keeps the volumes of its pods, and unmounts those of deleted pods', () =>
    withCsi(async (lab) => {
      await start(lab);
      lab.bind('e');
      lab.run('b', 'e');
      await lab.sleep(3);
      await (await openEmpty(lab.world.platform.disk, '/data/csi/damaged.json')).close();
      await lab.restart(() => {
        lab.remove('a', 0);
        lab.api.delete('persistentvolumes', 'pv-d', undefined, 0);
      });
      await lab.sleep(5);
      expect(lab.requests('NodeUnpublishVolume')).toMatchObject([{ targetPath: target }]);
      expect(lab.requests('NodeUnstageVolume')).toMatchObject([{ volumeId: 'd' }]);
      expect(lab.container('b')).toMatchObject({ restartCount: 0, ready: true });
    }));

  it('a reinstalled node clears volumesInUse', () =>
    withCsi(async (lab) => {
      await lab.sleep(1);
      lab.api.put('nodes', { ...lab.node(), status: { ...lab.node().status, volumesInUse: ['old'] } });
      await lab.sleep(1);
      expect(lab.node().status.volumesInUse).toEqual([]);
    }));
});
