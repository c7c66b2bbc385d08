import { encodeBase64 } from '../../../src/base/base64.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';
import {
  configMaps,
  csiDrivers,
  csiNodes,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  secrets,
} from '../../../src/client/resources.ts';
import { openCsi } from '../../../src/kubelet/volumes/csi/manager.ts';
import type { Component } from '../component.ts';
import {
  containerOf,
  generateLength,
  generatePods,
  kubeletContract,
  kubeletDefaults,
  tokenMillis,
} from '../kubelet/contract.ts';
import { CsiDriver, disks, driver, isInUse } from '../kubelet/csi-driver.ts';
import { Machine, nodeName, rootDirectory, timing } from '../kubelet/machine.ts';
import type { Run } from '../run.ts';
import { durationSchema, keysSchema, textSchema } from '../value-schemas.ts';

const volumes = [
  ...disks.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
  { name: 'inline', csi: { driver } },
  { name: 'scratch', emptyDir: {} },
  { name: 'config', configMap: { name: 'config' } },
  {
    name: 'token',
    projected: { sources: [{ secret: { name: 'config' } }, { serviceAccountToken: { path: 'token' } }] },
  },
];

/** The kubelet with CSI, emptyDir, ConfigMap and projected volumes. */
export const kubeletVolumesComponent: Component<void> = {
  ...kubeletDefaults,
  name: 'kubelet-volumes',
  weight: 3,
  calls: [
    ...kubeletDefaults.calls,
    ...['', '', ':stage', ':publish', ':unpublish', ':unstage', ':expand'].map((verb) => `plugin${verb}`),
    'nodes:patch',
    'csinodes',
    'configmaps',
    'serviceaccounts',
    'persistentvolumeclaims',
  ],
  watches: ['pods', 'nodes', 'configmaps', 'secrets'],
  actions: {
    ...kubeletDefaults.actions,
    'plugin-down': durationSchema,
    expand: keysSchema({ name: { enum: disks }, storage: textSchema }),
  },
  generate(plan) {
    const { random } = plan;
    const shared = random.pick([volumes[0]!, random.pick(volumes)]);
    const generateSpec = () => {
      const own = volumes.filter((volume) => volume === shared || random.chance(0.15));
      const volumeMounts = own.map(({ name }) => ({
        name,
        mountPath: `/${name}`,
        ...(name === 'scratch' && { subPath: 'a/b' }),
      }));
      const main = { ...containerOf('main', { STOP_MILLIS: random.pick([0, 8000]) }), volumeMounts };
      const securityContext = random.pick([{}, {}, { fsGroup: 1 }, { runAsUser: 1 }]);
      return { serviceAccountName: 'default', securityContext, volumes: own, containers: [main] };
    };
    generatePods(plan, generateSpec, {
      handoverCalls: ['plugin:unpublish', 'plugin:unstage', 'plugin:unstage', 'plugin:stage'],
    });
    plan.mix(4, [
      (at) => plan.add(at, 'plugin-down', generateLength(plan)),
      (at) =>
        plan.patch(at, configMaps, 0, { data: { a: random.pick(['0', '1']), b: random.pick([null, '1']) } }),
      (at) => plan.patch(at, secrets, 0, { data: { a: random.pick(['MA==', 'MQ==']) } }),
      (at) => plan.add(at, 'expand', { name: random.pick(disks), storage: `${2 + Math.floor(at / 200)}` }),
      (at) => plan.delete(at, pods, random.integer(6)),
    ]);
  },
  setUp(run) {
    const { api } = run;
    const machine = new Machine(run);
    const csi = new CsiDriver(machine);
    createObjects(run);
    machine.processes.onStart.add(({ uid, plan }) => {
      for (const { hostPath } of plan.config.mounts ?? []) {
        const isReady = hostPath.includes('~csi')
          ? csi.paths().includes(hostPath)
          : machine.host.disk.fileSystem.exists(hostPath);
        run.check('volume-order', isReady, () => `a container of ${uid} started without ${hostPath}`);
      }
    });
    run.onChange(pods, ({ key, object: { metadata } }, call) => {
      if (call?.verb !== 'delete') return;
      const isMounted = csi.paths().some((path) => path.includes(`/${metadata.uid}/`));
      run.check('volume-order', !isMounted, () => `${key} was deleted before its volumes were unpublished`);
    });
    return kubeletContract(machine, {
      options: () => ({ openCsi, rootDirectory, timing: { ...timing, syncMillis: 25_000 } }),
      actions: {
        expand({ name, storage }: { name: string; storage: string }) {
          const status = { allocatedResourceStatuses: { storage: 'NodeResizePending' } };
          api.patch(persistentVolumes, name, { spec: { capacity: { storage } } });
          api.patch(
            persistentVolumeClaims,
            `default/${name}`,
            { status: { ...status, allocatedResources: { storage } } },
            'status',
          );
        },
      },
      unsettled: () => [...csiProblems(machine, csi), ...fileProblems(machine)],
    });
  },
};

function createObjects({ api }: Run): void {
  const [capacity, accessModes] = [{ storage: '1' }, ['ReadWriteOnce']];
  api.create(configMaps, { metadata: { name: 'config' }, data: { a: '0' } });
  api.create(secrets, { metadata: { name: 'config' }, data: { a: 'MA==' } });
  api.create(csiDrivers, {
    metadata: { name: driver },
    spec: { volumeLifecycleModes: ['Persistent', 'Ephemeral'] },
  });
  for (const name of disks) {
    const {
      metadata: { uid },
    } = api.put(persistentVolumeClaims, {
      metadata: { name },
      spec: { accessModes, volumeName: name, resources: { requests: capacity } },
      status: { phase: 'Bound', capacity },
    });
    const spec = { accessModes, capacity, claimRef: { uid }, csi: { driver, volumeHandle: name } };
    api.create(persistentVolumes, { metadata: { name }, spec });
  }
}

function* csiProblems({ run: { api }, processes }: Machine, csi: CsiDriver): Iterable<string> {
  const node = api.find(nodes, nodeName);
  const mounts = processes.running().flatMap(({ plan }) => plan.config.mounts ?? []);
  for (const path of csi.paths())
    if (path.includes('~csi') && !mounts.some(({ hostPath }) => hostPath === path))
      yield `${path} is mounted`;
  for (const disk of disks) {
    const isUsed = mounts.some(({ containerPath }) => containerPath === `/${disk}`);
    const size = api.get(persistentVolumes, disk).spec.capacity?.['storage'];
    const { status } = api.get(persistentVolumeClaims, `default/${disk}`);
    const isExpanded = status?.capacity?.['storage'] === size && !status?.allocatedResourceStatuses;
    if (csi.paths(disk).length > 0 !== isUsed || isInUse(node, disk) !== isUsed)
      yield `${disk} is wrongly mounted or reported`;
    if (isUsed && (!isExpanded || `${csi.bytes.get(disk) ?? 1}` !== size)) yield `${disk} is not expanded`;
  }
  if (
    api.find(csiNodes, nodeName)?.spec.drivers?.[0]?.name !== driver ||
    node?.metadata.labels?.['zone'] !== 'a'
  )
    yield 'the driver is not reported';
}

function* fileProblems({ run, host, processes }: Machine): Iterable<string> {
  const read = (path: string, encode = decodeUtf8): string | undefined => {
    const file = host.disk.fileSystem.lookUp(path);
    return file?.type === 'file' ? encode(file.read(0, file.sizeBytes)) : undefined;
  };
  for (const { hostPath, containerPath } of processes
    .running()
    .flatMap(({ plan }) => plan.config.mounts ?? [])) {
    if (containerPath !== '/config' && containerPath !== '/token') continue;
    const isSecret = containerPath === '/token';
    const { data = {} } = isSecret
      ? run.api.get(secrets, 'default/config')
      : run.api.get(configMaps, 'default/config');
    if (
      ['a', 'b'].some((key) => read(`${hostPath}/${key}`, isSecret ? encodeBase64 : decodeUtf8) !== data[key])
    )
      yield `${hostPath} is outdated`;
    if (isSecret && !(run.world.now - Number(read(`${hostPath}/token`)) < tokenMillis))
      yield `${hostPath} has no valid token`;
  }
}
