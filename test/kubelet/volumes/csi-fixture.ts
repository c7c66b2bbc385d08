import { servePlugin } from '../../../sim/cluster/cloud/serve-plugin.ts';
import { attachmentName } from '../../../src/api/storage/attachment-name.ts';
import { csiVolumeName } from '../../../src/api/storage/binding.ts';
import { registrationService } from '../../../src/kubelet/plugins/registration.ts';
import { openCsi } from '../../../src/kubelet/volumes/csi/manager.ts';
import { nodeCapability, nodeService } from '../../../src/kubelet/volumes/csi/messages.ts';
import { root, withPlugins } from '../plugin-fixture.ts';
import type { PluginFixture } from '../plugin-fixture.ts';

export const driverName = 'disks.example.com';

export function withCsi(
  work: (lab: PluginFixture & ReturnType<typeof csiTools>) => Promise<void>,
): Promise<void> {
  return withPlugins({ openCsi: (context) => openCsi({ ...context, mountsMayHang: true }) }, (fixture) =>
    work({ ...fixture, ...csiTools(fixture) }),
  );
}

function csiTools({ api, world: { platform }, apply, node }: PluginFixture) {
  const calls = [];
  /** Runs before a method takes effect. A result replaces the response. */
  const hooks = {};
  const responses = {
    NodeGetInfo: {
      nodeId: 'id-1',
      maxVolumesPerNode: 7,
      accessibleTopology: { segments: [{ key: 'example.com/rack', value: 'r1' }] },
    },
    NodeGetVolumeStats: { usage: [{ unit: 1, total: 1000, used: 300, available: 650 }] },
  };
  return {
    hooks,
    requests: (method: string) => calls.filter((call) => call.method === method),
    /** The calls that change a volume, such as `Stage Publish`. */
    order: () => calls.flatMap(({ method }) => /^Node(\w+)Volume$/.exec(method)?.[1] ?? []).join(' '),
    /** Starts the driver, and returns the function that stops it. */
    async startDriver({ spec = {}, capabilities = ['STAGE_UNSTAGE_VOLUME'], info = {} } = {}) {
      api.put('csidrivers', { metadata: { name: driverName }, spec: { attachRequired: false, ...spec } });
      const [endpoint, socket] = [`${root}/plugins/csi.sock`, `${root}/plugins_registry/disks/reg.sock`];
      responses.NodeGetCapabilities = {
        capabilities: capabilities.map((name) => ({ rpc: { type: nodeCapability.values[name] } })),
      };
      responses.GetInfo = {
        type: 'CSIPlugin',
        name: driverName,
        endpoint,
        supportedVersions: ['1.0.0'],
        ...info,
      };
      const handlerOf = (method: string) => async (request) => {
        const maps = ['secrets', 'volumeContext', 'publishContext'].map((name) => [
          name,
          Object.fromEntries((request[name] ?? []).map(({ key, value }) => [key, value])),
        ]);
        calls.push({ method, ...request, ...Object.fromEntries(maps) });
        const response = await hooks[method]?.(request);
        if (method === 'NodePublishVolume') await platform.disk.makeDirectory(request.targetPath);
        return response ?? responses[method] ?? {};
      };
      const serve = (path, service) =>
        servePlugin(
          platform,
          path,
          service,
          Object.fromEntries(Object.keys(service.methods).map((method) => [method, handlerOf(method)])),
        );
      const listeners = [await serve(endpoint, nodeService), await serve(socket, registrationService)];
      return async () => {
        for (const listener of listeners) await listener.close();
        await platform.disk.remove(socket);
      };
    },
    /** Creates a claim, and the volume `pv-NAME` with the handle `NAME`. */
    bind(name: string, { csi = {}, ...spec } = {}) {
      const common = { accessModes: ['ReadWriteOnce'], ...spec };
      const { metadata } = api.put('persistentvolumeclaims', {
        metadata: { name, namespace: 'default' },
        spec: { ...common, volumeName: `pv-${name}` },
        status: { phase: 'Bound', capacity: { storage: '1Ki' } },
      });
      api.put('persistentvolumes', {
        metadata: { name: `pv-${name}` },
        spec: { ...common, claimRef: metadata, csi: { driver: driverName, volumeHandle: name, ...csi } },
      });
    },
    attach(volumeHandle: string) {
      const id = { driver: driverName, volumeHandle };
      const name = attachmentName(id, 'node-1');
      if (api.get('volumeattachments', name)) api.delete('volumeattachments', name, undefined, 0);
      api.put('volumeattachments', {
        metadata: { name },
        status: { attached: true, attachmentMetadata: { lun: '3' } },
      });
      api.put('nodes', {
        ...node(),
        status: { ...node().status, volumesAttached: [{ name: csiVolumeName(id) }] },
      });
    },
    /** Creates a pod whose UID is its name. `source` is a volume source or the name of a claim. */
    run(
      name: string,
      source,
      {
        container = { volumeMounts: [{ name: 'v', mountPath: '/v' }] },
        program = { does: 'run' },
        ...spec
      } = {},
    ) {
      const volume = typeof source === 'string' ? { persistentVolumeClaim: { claimName: source } } : source;
      apply(name, program, {
        metadata: { uid: name },
        container,
        spec: { ...spec, volumes: [{ name: 'v', ...volume }] },
      });
    },
  };
}
