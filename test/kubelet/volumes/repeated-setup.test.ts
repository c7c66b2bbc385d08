import { expect, it, vi } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { PodTokens } from '../../../src/kubelet/pod/tokens.ts';
import { readFileIfExists, writeFileAtomically } from '../../../src/kubelet/runtime/files.ts';
import { historyOf } from '../../../src/kubelet/volumes/volume-history.ts';
import { DiskError, NetworkError } from '../../../src/platform/errors.ts';
import { endPods } from '../runtime/embedded.ts';
import { simWorld } from '../worlds.ts';
import { withCsi } from './csi-fixture.ts';

const sources = {
  scratch: { emptyDir: {} },
  memory: { emptyDir: { medium: 'Memory' } },
  local: { persistentVolumeClaim: { claimName: 'local' } },
  csi: { persistentVolumeClaim: { claimName: 'csi' } },
  host: { hostPath: { path: '/host/new', type: 'DirectoryOrCreate' } },
  config: { configMap: { name: 'c', items: [{ key: 'k', path: 'a/k' }] } },
  optional: { configMap: { name: 'optional', optional: true } },
  secret: { secret: { secretName: 's' } },
  labels: { downwardAPI: { items: [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }] } },
  token: { projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } },
};

function tokenOf({ header = 'key-1', millis, ...claims }) {
  const iat = Math.floor(millis / 1000);
  const token = `${header}.${btoa(JSON.stringify({ iat, exp: iat + 3600, ...claims }))}.signature`;
  return { spec: {}, status: { token, expirationTimestamp: new Date((iat + 3600) * 1000).toISOString() } };
}

/** Runs a pod with every type of volume. Returns the host path of each. */
async function runPod(lab) {
  const { api, world } = lab;
  const { disk, clock } = world.platform;
  api.issueToken = () => tokenOf({ millis: clock.wallMillis() });
  for (const name of ['c', 'optional'])
    api.put('configmaps', { metadata: { name, namespace: 'default' }, data: { k: '1' } });
  api.put('secrets', { metadata: { name: 's', namespace: 'default' }, data: { k: btoa('1') } });
  await lab.startDriver({ spec: { fsGroupPolicy: 'File' } });
  await disk.makeDirectory('/local');
  for (const name of ['csi', 'local']) lab.bind(name);
  const {
    metadata,
    spec: { claimRef },
  } = api.get('persistentvolumes', api.get('persistentvolumeclaims', 'local', 'default').spec.volumeName);
  api.put('persistentvolumes', { metadata, spec: { claimRef, local: { path: '/local' } } });
  const volumes = Object.entries(sources).map(([name, source]) => ({ name, ...source }));
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  volumeMounts.push({ name: 'scratch', mountPath: '/part', subPath: 'part' });
  lab.apply(
    'a',
    { does: 'ignore-sigterm' },
    { spec: { volumes, securityContext: { fsGroup: 26 } }, container: { volumeMounts } },
  );
  await lab.sleep(10);
  expect(lab.container('a').ready).toBe(true);
  const { uid } = api.get('pods', 'a', 'default').metadata;
  const pathOf = (name) => `${world.directory}/${name.replace('/', `/${uid}/`)}`;
  return {
    writable: [
      pathOf('volumes/scratch'),
      pathOf('memory/memory'),
      '/local',
      lab.requests('NodePublishVolume')[0].targetPath,
      '/host/new',
    ],
    own: [pathOf('volumes/'), pathOf('memory/')],
    pathOf,
  };
}

/** Returns the type, mode, owners and content of everything in the directories. */
async function snapshotOf({ disk, files }, directories) {
  const snapshot = {};
  const pending = [...directories];
  for (const path of pending) {
    const found = (snapshot[path] = await files.describe(path, 'shown'));
    if (found.type === 'file') found.text = decodeUtf8(await readFileIfExists(disk, path));
    if (found.type === 'directory') pending.push(...(await disk.list(path)).map((name) => `${path}/${name}`));
  }
  return snapshot;
}

it.each(['running', 'stopped'])('a restart changes no file, mode or owner of a %s pod', (state) =>
  withCsi(async (lab) => {
    const { platform } = lab.world;
    const { writable, own, pathOf } = await runPod(lab);
    for (const path of writable) {
      await (await platform.disk.open(`${path}/key`, 'create', 0o600)).close();
      await platform.files.setAccess(path, { mode: 0o700, ...(state === 'running' && { group: 0 }) });
    }
    await platform.files.setAccess(pathOf('volumes/scratch/part'), { mode: 0o700 });
    // The runtime creates such a file as the mount point of a nested volume.
    await (await platform.disk.open(pathOf('volumes/config/mounted'), 'create')).close();
    const directories = state === 'running' ? [...writable, ...own] : [...writable, pathOf('memory/')];
    const before = await snapshotOf(platform, directories);
    const open = vi.spyOn(platform.disk, 'open');
    await lab.restart(() => state === 'stopped' && endPods(lab.world));
    await lab.sleep(30);
    expect(lab.container('a').ready).toBe(true);
    expect(await snapshotOf(platform, directories)).toEqual(before);
    expect(open).not.toHaveBeenCalledWith(pathOf('volumes/etc.hosts'), 'update');
  }),
);

it('a restart applies what has changed meanwhile, and sets up the volumes that a reboot has erased', () =>
  withCsi(async (lab) => {
    const { disk, files } = lab.world.platform;
    const { writable, pathOf } = await runPod(lab);
    await lab.restart(async () => {
      lab.api.put('configmaps', { ...lab.api.get('configmaps', 'c', 'default'), data: { k: '2' } });
      lab.api.put('configmaps', { ...lab.api.get('configmaps', 'optional', 'default'), data: {} });
      await endPods(lab.world);
      for (const path of [pathOf('memory/memory'), writable[3]]) await disk.removeTree(path);
    });
    await lab.sleep(30);
    expect(decodeUtf8(await readFileIfExists(disk, pathOf('volumes/config/a/k')))).toBe('2');
    expect(await disk.list(pathOf('volumes/optional/..data'))).toEqual([]);
    expect(await files.describe(pathOf('memory/memory'))).toMatchObject({ mode: 0o2777, group: 26 });
    expect(await files.describe(writable[3])).toMatchObject({ mode: 0o2770, group: 26 });
  }));

it('finishes a setup that is interrupted at every change of a mode or owner', () =>
  withCsi(async (lab) => {
    const { files } = lab.world.platform;
    const [setAccess, seen] = [files.setAccess.bind(files), new Set()];
    vi.spyOn(files, 'setAccess').mockImplementation((path, access) => {
      const step = JSON.stringify([path, Object.keys(access)]);
      if (seen.has(step) || !/scratch|memory$|new$|config$|local$/.test(path)) return setAccess(path, access);
      seen.add(step);
      return Promise.reject(new NetworkError('EOTHER', 'interrupted'));
    });
    const { pathOf } = await runPod(lab);
    const paths = [
      ...['volumes/scratch', 'volumes/scratch/part', 'memory/memory', 'volumes/config'].map(pathOf),
      '/local',
      '/host/new',
    ];
    const modes = await Promise.all(paths.map(async (path) => (await files.describe(path)).mode.toString(8)));
    expect(modes).toEqual(['2777', '2777', '2777', '755', '2770', '755']);
  }));

it('starts a pod whose files refuse fsGroup, with one event', () =>
  withCsi(async (lab) => {
    const { disk, files } = lab.world.platform;
    await disk.makeDirectory('/local/.snapshot/old');
    const setAccess = files.setAccess.bind(files);
    vi.spyOn(files, 'setAccess').mockImplementation((path, access) =>
      (path === '/local' && 'group' in access) || (path === '/local/.snapshot' && 'mode' in access)
        ? Promise.reject(new DiskError('EACCES', path, `${path} refuses`))
        : setAccess(path, access),
    );
    await runPod(lab);
    expect(lab.events('a').match(/fsGroup .*?refuses/g)).toEqual([
      expect.stringMatching(/to 2 of the files in volume "local".*snapshot refuses/),
    ]);
    expect(await files.describe('/local')).toMatchObject({ mode: 0o2770, group: 0 });
    expect(await files.describe('/local/.snapshot')).toMatchObject({ mode: 0o700, group: 26 });
    expect(await files.describe('/local/.snapshot/old')).toMatchObject({ mode: 0o2770, group: 26 });
  }));

it.each([
  ['is kept until it is due', { millis: -2_800_000 }, true],
  ['is replaced if it is due', { millis: -2_900_000 }, false],
  ['is replaced if it is from the future', { millis: 100_000 }, false],
  ['is replaced if another key signed it', { millis: -1000, header: 'key-0' }, false],
  [
    'is replaced if it is for another account',
    { millis: -1000, 'kubernetes.io': { serviceaccount: {} } },
    false,
  ],
])('the token of an earlier process %s', async (_case, { millis, ...claims }, isKept) => {
  const world = await simWorld();
  await world.run(async () => {
    const { disk, clock } = world.platform;
    const old = tokenOf({ millis: clock.wallMillis() + millis, ...claims }).status.token;
    await disk.makeDirectory('/v');
    await writeFileAtomically(disk, '/v', 'token', encodeUtf8(old));
    const subresource = async () => tokenOf({ millis: clock.wallMillis() });
    const tokens = new PodTokens(world.platform, { subresource }, { metadata: {}, spec: {} });
    for (const expected of [isKept, isKept, false]) {
      expect((await tokens.get({}, '/v/token')) === old).toBe(expected);
      await clock.sleep(50_000);
    }
  });
});

it('takes the history of a volume from the status too, and from the ephemeral containers that alone mount it', () => {
  const mounting = (name) => [{ name, volumeMounts: [{ name }] }];
  const pod = { spec: { containers: mounting('main'), ephemeralContainers: mounting('debug') } };
  const status = { containerStatuses: [{ name: 'main', lastState: { terminated: {} } }] };
  expect(['main', 'debug'].map((name) => historyOf(name, pod, status, []))).toEqual(['used', 'unused']);
});
