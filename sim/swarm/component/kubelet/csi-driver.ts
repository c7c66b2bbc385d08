import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import { attachmentName } from '../../../../src/api/storage/attachment-name.ts';
import { csiVolumeName } from '../../../../src/api/storage/binding.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { nodes, pods, volumeAttachments } from '../../../../src/client/resources.ts';
import { registrationService } from '../../../../src/kubelet/plugins/registration.ts';
import type { Handlers } from '../../../../src/kubelet/plugins/unary-methods.ts';
import { nodeCapability, nodeService } from '../../../../src/kubelet/volumes/csi/messages.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { servePlugin } from '../../../cluster/cloud/serve-plugin.ts';
import { type Machine, type PluginCall, driver, rootDirectory } from './machine.ts';
import { nodeName } from './processes.ts';

export const rules = defineRules('kubelet-volumes', {
  'volume-order':
    'A volume is reported in use, attached, staged, published and used in order, and released in reverse.',
  'volumes-current': 'Mounts, their files and sizes, and the reported drivers follow the objects in the API.',
});
/** Each disk has a PersistentVolume and a claim with its name. */
export const disks = ['x', 'y'];

/** A CSI driver with its attach-detach controller. It checks the order of the calls that it receives. */
export class CsiDriver {
  /** The size to which each disk was last expanded. */
  readonly bytes = new Map<string, number>();
  readonly #machine: Machine;
  readonly #mounts = new Map<string, { volumeId: string; powerCuts: number; atMillis: number }>();

  constructor(machine: Machine) {
    const { run } = machine;
    this.#machine = machine;
    machine.runPlugin(async (platform, call) => {
      const endpoint = `${rootDirectory}/plugins/csi.sock`;
      const info = { type: 'CSIPlugin', name: driver, endpoint, supportedVersions: ['1.0.0'] };
      await servePlugin(platform, endpoint, nodeService, this.#handlersOf(call));
      await servePlugin(platform, `${rootDirectory}/plugins_registry/csi.sock`, registrationService, {
        GetInfo: () => call('GetInfo', '', () => info),
        NotifyRegistrationStatus: () => call('NotifyRegistrationStatus', '', () => ({})),
      });
    });
    run.onChange(pods, () => run.after(300, () => this.#attach()));
    run.onChange(nodes, ({ before, object }, call) => {
      run.after(30, () => this.#attach());
      for (const disk of disks.filter((one) => isInUse(before, one) && !isInUse(object, one))) {
        const isMounted = this.paths(disk).some(
          (path) => this.#mounts.get(path)!.atMillis < call!.sentAtMillis,
        );
        run.check(rules['volume-order'], !isMounted, () => `${disk} left volumesInUse while it was mounted`);
      }
    });
  }

  /** Returns the mount points of one volume or of all. */
  paths(volume?: string): readonly string[] {
    return [...this.#mounts].flatMap(([path, { volumeId, powerCuts }]) =>
      powerCuts === this.#machine.host.powerCuts && volumeId === (volume ?? volumeId) ? path : [],
    );
  }

  #attach(): void {
    const { api } = this.#machine.run;
    const node = api.find(nodes, nodeName);
    if (node === undefined) return;
    const wanted = api.list(pods).flatMap((pod) => (isPodTerminal(pod) ? [] : (pod.spec.volumes ?? [])));
    const volumesAttached = [];
    for (const disk of disks) {
      const name = attachmentOf(disk);
      const isAttached = api.find(volumeAttachments, name) !== undefined;
      if (
        wanted.some((volume) => mapOf(volume['persistentVolumeClaim'])['claimName'] === disk) ||
        (isAttached && isInUse(node, disk))
      ) {
        const spec = { nodeName, source: { persistentVolumeName: disk } };
        if (!isAttached) api.put(volumeAttachments, { metadata: { name }, spec, status: { attached: true } });
        volumesAttached.push({ name: csiVolumeName({ driver, volumeHandle: disk }), devicePath: '' });
      } else api.remove(volumeAttachments, name);
    }
    if (!equalJson(volumesAttached, node.status?.volumesAttached ?? []))
      api.put(nodes, { ...node, status: { ...node.status, volumesAttached } });
  }

  #handlersOf(call: PluginCall): Handlers<typeof nodeService> {
    const { run, host, processes } = this.#machine;
    const { STAGE_UNSTAGE_VOLUME, EXPAND_VOLUME } = nodeCapability.values;
    const change = (verb: string, volumeId: string, path: string, isAllowed: () => boolean) =>
      call(verb, volumeId, () => {
        run.check(rules['volume-order'], isAllowed(), () => `${verb} of ${volumeId} at ${path} is too early`);
        if (verb.startsWith('un')) this.#mounts.delete(path);
        else this.#mounts.set(path, { volumeId, powerCuts: host.powerCuts, atMillis: run.world.now });
        if (verb === 'publish') host.disk.fileSystem.makeDirectory(path);
        if (verb === 'unpublish') host.disk.fileSystem.removeTree(path);
        return {};
      });
    const info = { nodeId: nodeName, accessibleTopology: { segments: [{ key: 'zone', value: 'a' }] } };
    return {
      NodeGetInfo: () => call('NodeGetInfo', '', () => info),
      NodeGetCapabilities: () => ({
        capabilities: [STAGE_UNSTAGE_VOLUME, EXPAND_VOLUME].map((type) => ({ rpc: { type } })),
      }),
      NodeStageVolume: ({ volumeId: id, stagingTargetPath: path }) =>
        change('stage', id, path, () => run.api.find(volumeAttachments, attachmentOf(id)) !== undefined),
      NodePublishVolume: ({ volumeId: id, stagingTargetPath, targetPath: path }) =>
        change('publish', id, path, () => !disks.includes(id) || this.paths(id).includes(stagingTargetPath)),
      NodeUnpublishVolume: ({ volumeId: id, targetPath: path }) =>
        change(
          'unpublish',
          id,
          path,
          () => !processes.running().some(({ uid }) => path.includes(`/${uid}/`)),
        ),
      NodeUnstageVolume: ({ volumeId: id, stagingTargetPath: path }) =>
        change('unstage', id, path, () => this.paths(id).every((other) => other === path)),
      NodeExpandVolume: ({ volumeId: id, capacityRange }) =>
        call('expand', id, () => this.bytes.set(id, capacityRange!.requiredBytes)).then(() => ({})),
    };
  }
}

export function isInUse(node: Node | undefined, volumeHandle: string): boolean {
  return node?.status?.volumesInUse?.includes(csiVolumeName({ driver, volumeHandle })) === true;
}

function attachmentOf(volumeHandle: string): string {
  return attachmentName({ driver, volumeHandle }, nodeName);
}
