import { listOf, mapOf, textOf } from '../../../../src/api/formats/json.ts';
import { allContainers } from '../../../../src/api/pods/all-containers.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import {
  configMaps,
  csiDrivers,
  csiNodes,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  secrets,
} from '../../../../src/client/resources.ts';
import { openCsi } from '../../../../src/kubelet/volumes/csi/manager.ts';
import { lacksVolume } from '../../../checks/checkers/cluster/convergence/containers.ts';
import type { Snapshot } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import type { Component } from '../component.ts';
import {
  generateContainer,
  generateLength,
  generatePods,
  kubeletContract,
  kubeletDefaults,
  tokenMillis,
} from '../kubelet/contract.ts';
import { CsiDriver, disks, isInUse, rules } from '../kubelet/csi-driver.ts';
import { Machine, driver, rootDirectory, timing } from '../kubelet/machine.ts';
import { nodeName } from '../kubelet/processes.ts';
import { populate } from '../objects/population.ts';
import type { Run } from '../run.ts';
import { durationSchema, keysSchema, textSchema } from '../value-schemas.ts';

/** The longest delay of a watch event without a fault. */
const watchMillis = 100;
const everyKey = ['a', 'b'].map((key) => ({ key, path: key }));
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
      const volumeMounts = own.map(({ name }) => ({ name, mountPath: `/${name}` }));
      const containers = [{ ...generateContainer(plan), volumeMounts }];
      return { serviceAccountName: 'default', volumes: own, containers };
    };
    generatePods(plan, generateSpec, {
      focus: ['containers.volumeMounts', 'securityContext', 'volumes.configMap', 'volumes.projected'].map(
        (one) => `spec.${one}`,
      ),
      values: { claimName: disks, 'volumeMounts.name': [shared.name, 'a'] },
      handoverCalls: ['plugin:unpublish', 'plugin:unstage', 'plugin:unstage', 'plugin:stage'],
    });
    plan.mix(4, [
      (at) => plan.add(at, 'plugin-down', generateLength(plan)),
      (at) =>
        plan.patch(at, random.pick([configMaps, secrets]), 0, {
          data: { [random.pick(['a', 'b'])]: random.pick([null, 'MA==', 'MQ==']) },
        }),
      random.pick(populate(plan, { ref: configMaps, names: ['config'], focus: ['data'] })),
      (at) => plan.delete(at, csiNodes, 0),
      (at) => plan.add(at, 'expand', { name: random.pick(disks), storage: `${2 + Math.floor(at / 200)}` }),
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
          ? csi.paths().some((path) => hostPath.startsWith(path))
          : machine.host.disk.fileSystem.exists(hostPath);
        run.check(rules['volume-order'], isReady, () => `a container of ${uid} started without ${hostPath}`);
      }
    });
    run.onChange(pods, ({ key, object: { metadata } }, call) => {
      if (call?.verb !== 'delete') return;
      const isMounted = csi.paths().some((path) => path.includes(`/${metadata.uid}/`));
      run.check(
        rules['volume-order'],
        !isMounted,
        () => `${key} was deleted before its volumes were unpublished`,
      );
    });
    machine.addGoal({ ...rules['volumes-current'], appliesTo: () => true }, 50_000, (snapshot) => [
      ...csiProblems(machine, csi),
      ...fileProblems(machine, snapshot),
    ]);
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
  // A pod that waits for something else may hold its volumes already.
  const running = processes.running();
  const users = [...api.list(pods).filter(isPodActive), ...running.map(({ pod }) => pod!)];
  for (const path of csi.paths())
    if (path.includes('~csi') && !users.some(({ metadata }) => path.includes(`/${metadata.uid}/`)))
      yield `${path} is mounted`;
  for (const disk of disks) {
    const paths = csi.paths(disk);
    const isUsed = paths.some((path) => path.includes('~csi'));
    const size = api.get(persistentVolumes, disk).spec.capacity?.['storage'];
    const { status } = api.get(persistentVolumeClaims, `default/${disk}`);
    const isExpanded = status?.capacity?.['storage'] === size && !status?.allocatedResourceStatuses;
    if (paths.length > 0 !== isUsed || isInUse(node, disk) !== isUsed)
      yield `${disk} is wrongly mounted or reported`;
    // As in Kubernetes, a read-only mount is not expanded.
    const isWritten = users.some(
      (pod) => paths.some((path) => path.includes(`/${pod.metadata.uid}/`)) && !readsOnly(pod, disk),
    );
    if (isWritten && (!isExpanded || `${csi.bytes.get(disk) ?? 1}` !== size)) yield `${disk} is not expanded`;
  }
  if (
    api.find(csiNodes, nodeName)?.spec.drivers?.[0]?.name !== driver ||
    node?.metadata.labels?.['zone'] !== 'a'
  )
    yield 'the driver is not reported';
}

function* fileProblems(machine: Machine, snapshot: Snapshot): Iterable<string> {
  const { run, host, processes } = machine;
  const read = (path: string, encode = decodeUtf8): string | undefined => {
    const file = host.disk.fileSystem.lookUp(path);
    return file?.type === 'file' ? encode(file.read(0, file.sizeBytes)) : undefined;
  };
  for (const { uid, container, plan } of processes.running()) {
    const pod = snapshot.pods.find((one) => one.metadata.uid === uid && isPodActive(one));
    if (pod === undefined || lacksVolume(pod, snapshot)) continue;
    for (const { name, mountPath, subPath, subPathExpr } of container.volumeMounts ?? []) {
      const root = plan.config.mounts?.find(({ containerPath }) => containerPath === mountPath)?.hostPath;
      const volume = mapOf(subPath || subPathExpr ? {} : pod.spec.volumes?.find((one) => one.name === name));
      // A later source replaces the files of an earlier one.
      const sources = [volume, ...listOf(mapOf(volume['projected'])['sources']).map(mapOf)];
      const { path: token } = mapOf(sources.at(-1)!['serviceAccountToken']);
      if (token && !(run.world.now - Number(read(`${root}/${token}`)) < tokenMillis))
        yield `${root} has no valid token`;
      const { configMap, secret } = sources.at(token ? -2 : -1)!;
      const { secretName, name: source = secretName, items = everyKey } = mapOf(configMap ?? secret);
      const { data, binaryData, immutable } = mapOf(
        snapshot.state.get(secret ? secrets : configMaps, pod.metadata.namespace, textOf(source)),
      );
      const base64Of = (key: string): unknown => {
        const value = mapOf(data)[key];
        return value === undefined
          ? mapOf(binaryData)[key]
          : secret
            ? value
            : encodeUtf8(textOf(value)).toBase64();
      };
      const files = new Map<unknown, unknown>();
      for (const { key, path } of source && !immutable ? listOf(items).map(mapOf) : [])
        files.set(path, base64Of(textOf(key)) ?? files.get(path));
      for (const [path, expected] of files) {
        const actual = read(`${root}/${path}`, (bytes) => bytes.toBase64());
        if (actual === expected || path === token || (expected === undefined && sources.length > 1)) continue;
        const keys = listOf(items)
          .map(mapOf)
          .filter((item) => item['path'] === path)
          .map(({ key }) => textOf(key));
        const isHidden =
          host.disk.fileSystem.lookUp(`${root}/${path}`)?.type === 'directory' &&
          hasSubPath(pod, name, textOf(path)) &&
          mayHaveLacked(machine, pod, { kind: secret ? 'Secret' : 'ConfigMap', name: textOf(source), keys });
        if (!run.exemptions.grant('exempt-subpath-directory', `${root}/${path}`, isHidden))
          yield `${root}/${path} is outdated`;
      }
    }
  }
}

/** Reports whether a mount of the volume can create a directory at `path`. A variable can expand to any name. */
function hasSubPath({ spec }: Pod, volume: string, path: string): boolean {
  return allContainers(spec)
    .flatMap(({ volumeMounts = [] }) => volumeMounts.filter(({ name }) => name === volume))
    .some(
      ({ subPath, subPathExpr = '' }) =>
        subPathExpr.includes('$(') || segmentsOf(subPath || subPathExpr).startsWith(segmentsOf(path)),
    );
}

function segmentsOf(path: string): string {
  return path
    .split('/')
    .map((name) => (name === '' || name === '.' ? '' : `${name}/`))
    .join('');
}

/** Reports whether the kubelet can have seen a source without any of the keys since the pod was created. */
function mayHaveLacked(
  machine: Machine,
  { metadata }: Pod,
  { kind, name, keys }: { kind: string; name: string; keys: readonly string[] },
): boolean {
  const { bus, calls, faults } = machine.run;
  const versions = [...bus.state.history.ofKind(kind)]
    .flat()
    .filter(({ object }) => object.metadata.name === name);
  const lacking = versions.findLastIndex(({ object, isRemoval }) => {
    const { data, binaryData } = mapOf(object);
    return isRemoval || !keys.some((key) => key in mapOf(data) || key in mapOf(binaryData));
  });
  const addedAtMillis = versions[lacking + 1]?.atMillis ?? Infinity;
  const isStale =
    Math.max(faults.heldUntilMillis, calls.faultyUntilMillis) > 0 || !machine.isCalmSince(addedAtMillis);
  const createdAtMillis = machine.processes.versionsOf(metadata.uid)[0]!.atMillis;
  return addedAtMillis > 0 && (isStale || addedAtMillis + watchMillis > createdAtMillis);
}

function readsOnly({ spec: { volumes = [] } }: Pod, claim: string): boolean {
  return volumes
    .map((one) => mapOf(one['persistentVolumeClaim']))
    .some(({ claimName, readOnly }) => claimName === claim && readOnly === true);
}
