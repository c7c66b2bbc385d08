import { execSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';

import type { ConfigMap, Secret } from '../../../src/api/types/core.ts';
import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import type { Volume, VolumeMount } from '../../../src/api/types/volumes.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { readFileIfExists } from '../../../src/kubelet/runtime/files.ts';
import { applyFsGroup } from '../../../src/kubelet/volumes/ownership.ts';
import { PodVolumes } from '../../../src/kubelet/volumes/pod-volumes.ts';
import { UsedDirectories } from '../../../src/kubelet/volumes/used-directories.ts';
import type { VolumeObjects } from '../../../src/kubelet/volumes/volume.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { podOf } from '../objects.ts';

import { osWorld, simWorld, type RuntimeWorld } from '../worlds.ts';

interface Objects {
  configMap?: ConfigMap['data'];
  secret?: Secret['data'];
  claim?: Partial<PersistentVolumeClaim['spec']>;
  persistentVolume?: PersistentVolume['spec'];
  annotations?: Record<string, string>;
  token?: string;
}

interface Fixture {
  readonly world: RuntimeWorld;
  readonly objects: Objects;
  readonly volumes: PodVolumes;
  /** Returns a pod whose container mounts the volume at /v. */
  pod(volume: Omit<Volume, 'name'>, more?: Partial<PodSpec> & { mount?: Partial<VolumeMount> }): Pod;
  read(path: string): Promise<string | undefined>;
  /** Sets up the pod's volumes, expects success, and returns the host path of its first mount. */
  hostPathOf(pod: Pod, environment?: Record<string, string>): Promise<string>;
}

function objectsOf(objects: Objects): VolumeObjects {
  const objectOf = <T>(name: string, part: object | undefined): T | undefined =>
    part &&
    ({
      ...part,
      metadata: { name, namespace: 'default', uid: `uid-of-${name}`, annotations: objects.annotations },
    } as T);
  return {
    configMap: async (name) => objectOf(name, objects.configMap && { data: objects.configMap }),
    secret: async (name) => objectOf(name, objects.secret && { data: objects.secret }),
    claim: async (name) =>
      objectOf(name, objects.claim && { spec: objects.claim, status: { phase: 'Bound' } }),
    persistentVolume: async (name) =>
      objectOf(name, objects.persistentVolume && { spec: objects.persistentVolume }),
    token: async () => objects.token ?? 'token',
  };
}

function volumesSuite(name: string, createWorld: () => Promise<RuntimeWorld>): void {
  describe(`volumes: ${name}`, () => {
    const inWorld = async (work: (fixture: Fixture) => Promise<void>, memoryRisk?: string): Promise<void> => {
      const world = await createWorld();
      const { platform, directory } = world;
      const objects: Objects = {};
      const volumes = new PodVolumes(platform, {
        directory: `${directory}/volumes/u1`,
        memoryDirectory: `${directory}/memory/u1`,
        filesMayVanish: true,
        memoryRisk,
        objects: objectsOf(objects),
        usedDirectories: new UsedDirectories(platform, `${directory}/used`),
        capacity: { cpu: '4', memory: '8Gi' },
      });
      const fixture: Fixture = {
        world,
        objects,
        volumes,
        pod: (volume, { mount, ...spec } = {}) =>
          podOf({
            spec: {
              ...spec,
              volumes: [{ name: 'v', ...volume }],
              containers: [
                {
                  name: 'main',
                  image: 'host',
                  resources: { limits: { memory: '64Mi' } },
                  volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }],
                },
              ],
            },
            metadata: { labels: { b: '2', a: 'one "1"' } },
          }),
        read: async (path) => {
          const bytes = await readFileIfExists(platform.disk, path);
          return bytes && decodeUtf8(bytes);
        },
        hostPathOf: async (pod, environment = {}) => {
          expect(await volumes.setUp(pod)).toBeUndefined();
          const [mount] = await volumes.mountsOf(pod.spec.containers[0]!, environment);
          return mount!.hostPath;
        },
      };
      try {
        await world.run(() => work(fixture));
      } finally {
        await world.close();
      }
    };

    it('writes a deleted file again, even if its Secret is gone', () =>
      inWorld(async ({ world, objects, pod, read, hostPathOf }) => {
        objects.secret = { key: btoa('value') };
        const web = pod({ secret: { secretName: 's' } });
        const path = await hostPathOf(web);
        await world.platform.disk.remove(`${path}/..data/key`);
        objects.secret = undefined;
        await world.platform.clock.sleep(2100);
        expect(await read(`${await hostPathOf(web)}/key`)).toBe('value');
      }));

    it('rejects only a memory-backed emptyDir if the host may erase the memory directory', () =>
      inWorld(async ({ objects, volumes, pod }) => {
        objects.secret = { key: btoa('value') };
        expect(await volumes.setUp(pod({ emptyDir: { medium: 'Memory' } }))).toContain('enable lingering');
        expect(await volumes.setUp(pod({ secret: { secretName: 's' } }))).toBeUndefined();
        expect(
          await volumes.setUp(pod({ name: 'disk', emptyDir: {} }, { mount: { name: 'disk' } })),
        ).toBeUndefined();
      }, 'enable lingering'));

    it('creates a subPath with the mode of its volume', () =>
      inWorld(async ({ world, pod, hostPathOf }) => {
        const path = await hostPathOf(pod({ emptyDir: {} }, { mount: { subPath: 'a/b' } }));
        expect(await world.platform.files.describe(path)).toMatchObject({ mode: 0o777 });
      }));

    it('creates the mount point of a volume inside a ConfigMap volume, and keeps it in an update', () =>
      inWorld(async ({ world, objects, volumes, hostPathOf }) => {
        const volumeMounts = [
          { name: 'outer', mountPath: '/etc/app/' },
          { name: 'inner', mountPath: '/etc/app/a/b' },
          { name: 'inner', mountPath: '/etc/application' },
        ];
        const spec = {
          volumes: ['outer', 'inner'].map((each) => ({ name: each, configMap: { name: 'map' } })),
        };
        const web = podOf({ spec, container: { volumeMounts } });
        objects.configMap = { old: '1' };
        const path = await hostPathOf(web);
        objects.configMap = { new: '2' };
        expect(await volumes.setUp(web)).toBeUndefined();
        const { disk, files } = world.platform;
        expect((await disk.list(path)).filter((each) => !each.startsWith('..')).toSorted()).toEqual([
          'a',
          'new',
        ]);
        expect(await files.describe(`${path}/a/b`)).toMatchObject({ type: 'directory', mode: 0o755 });
      }));

    it('still refreshes a token, without blocking the pod, after a mounted ConfigMap is deleted', () =>
      inWorld(async ({ objects, hostPathOf, read }) => {
        const volumes = [
          { name: 'map', configMap: { name: 'map' } },
          { name: 'token', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } },
        ];
        const volumeMounts = ['token', 'map'].map((each) => ({ name: each, mountPath: `/${each}` }));
        const web = podOf({ spec: { volumes }, container: { volumeMounts } });
        objects.configMap = {};
        await hostPathOf(web);
        delete objects.configMap;
        objects.token = 'new';
        expect(await read(`${await hostPathOf(web)}/token`)).toBe('new');
      }));

    it('keeps an emptyDir for the pod’s lifetime, writable by every user', () =>
      inWorld(async ({ world, volumes, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const web = pod({ emptyDir: {} });
        const path = await hostPathOf(web);
        expect(await files.describe(path)).toMatchObject({ type: 'directory', mode: 0o777 });
        await disk.makeDirectory(`${path}/kept`);
        expect(await hostPathOf(web)).toBe(path);
        expect(await disk.list(path)).toEqual(['kept']);
        expect(await hostPathOf(pod({ emptyDir: { medium: 'Memory' } }))).toBe(path);
        await volumes.tearDown();
        expect(await disk.exists(path)).toBe(false);
        expect(await hostPathOf(pod({ emptyDir: { medium: 'Memory' } }))).toContain('/memory/');
        await volumes.tearDown();
      }));

    it('replaces all files of a ConfigMap atomically when it changes', () =>
      inWorld(async ({ world, objects, pod, hostPathOf, read }) => {
        const { disk, files } = world.platform;
        const web = pod({ configMap: { name: 'settings', defaultMode: 0o440 } });
        objects.configMap = { color: 'blue', old: 'x' };
        const path = await hostPathOf(web);
        expect(await read(`${path}/color`)).toBe('blue');
        expect(await files.describe(`${path}/color`)).toMatchObject({ type: 'file', mode: 0o440 });
        expect(await files.describe(`${path}/color`, 'shown')).toMatchObject({ type: 'link' });
        const before = await files.resolve(`${path}/..data`);
        expect(await hostPathOf(web)).toBe(path);
        expect(await files.resolve(`${path}/..data`)).toBe(before);
        objects.configMap = { color: 'red', size: 'L' };
        await hostPathOf(web);
        expect(await read(`${path}/color`)).toBe('red');
        const names = await disk.list(path);
        expect(names.filter((each) => !/^\.\.\d/.test(each))).toEqual(['..data', 'color', 'size']);
        expect(names).toHaveLength(4);
        expect(await disk.exists(before)).toBe(false);
      }));

    it('reports missing sources, unless they are optional', () =>
      inWorld(async ({ world, objects, volumes, pod, hostPathOf }) => {
        const missing = (volume: Omit<Volume, 'name'>) => volumes.setUp(pod(volume));
        const failed = 'MountVolume.SetUp failed for volume "v" : ';
        expect(await missing({ configMap: { name: 'c' } })).toBe(`${failed}configmap "c" not found`);
        expect(await missing({ secret: { secretName: 's' } })).toBe(`${failed}secret "s" not found`);
        objects.configMap = {};
        const items = [{ key: 'k', path: 'p' }];
        expect(await missing({ configMap: { name: 'c', items } })).toBe(
          `${failed}configmap references non-existent config key: k`,
        );
        const path = await hostPathOf(pod({ configMap: { name: 'c', items, optional: true } }));
        expect(await world.platform.disk.list(path)).toHaveLength(2);
        await volumes.tearDown();
        expect(await missing({ iscsi: {} } as object)).toBe(
          `${failed}this kubelet does not support volumes of type iscsi`,
        );
      }));

    it('projects several sources into one directory, in memory', () =>
      inWorld(async ({ objects, pod, hostPathOf, read }) => {
        objects.secret = { key: 'aGlkZGVu' };
        const sources = [
          { secret: { name: 's', items: [{ key: 'key', path: 'deep/er', mode: 0o400 }] } },
          { serviceAccountToken: { path: 'token' } },
          {
            downwardAPI: {
              items: [
                { path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } },
                {
                  path: 'memory',
                  resourceFieldRef: { containerName: 'main', resource: 'limits.memory', divisor: '1Mi' },
                },
              ],
            },
          },
        ];
        const web = pod({ projected: { sources } });
        const path = await hostPathOf(web);
        expect(path).toContain('/memory/');
        expect(await read(`${path}/deep/er`)).toBe('hidden');
        expect(await read(`${path}/labels`)).toBe('a="one \\"1\\""\nb="2"');
        expect(await read(`${path}/memory`)).toBe('64');
        expect(await read(`${path}/token`)).toBe('token');
        objects.token = 'renewed';
        await hostPathOf(web);
        expect(await read(`${path}/token`)).toBe('renewed');
      }));

    it('checks the type of a hostPath, and creates it if the type allows', () =>
      inWorld(async ({ world, volumes, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const path = `${world.directory}/on-the-host`;
        const of = (type: string) => pod({ hostPath: { path, type } });
        expect(await volumes.setUp(of('Directory'))).toContain(
          `hostPath type check failed: ${path} is not a directory`,
        );
        expect(await hostPathOf(of('DirectoryOrCreate'))).toBe(path);
        expect(await files.describe(path)).toMatchObject({ type: 'directory', mode: 0o755 });
        await volumes.tearDown();
        expect(await disk.exists(path)).toBe(true);
        expect(await volumes.setUp(of('Socket'))).toContain('is not a socket file');
      }));

    it('resolves a claim to its persistent volume', () =>
      inWorld(async ({ world, objects, volumes, pod, hostPathOf }) => {
        const web = pod({ persistentVolumeClaim: { claimName: 'data' } });
        expect(await volumes.setUp(web)).toContain('persistentvolumeclaim "data" not found');
        objects.claim = {};
        expect(await volumes.setUp(web)).toContain('PVC default/data is not bound');
        objects.claim = { volumeName: 'disk-1' };
        const path = `${world.directory}/disk-1`;
        const claimRef = { namespace: 'default', name: 'data', uid: 'uid-of-data' };
        objects.persistentVolume = { claimRef, local: { path } };
        expect(await volumes.setUp(web)).toContain(`${path} is not a directory`);
        await world.platform.disk.makeDirectory(path);
        expect(await hostPathOf(web)).toBe(path);
        await volumes.tearDown();
        expect(await world.platform.disk.exists(path)).toBe(true);
        objects.persistentVolume = { claimRef: { ...claimRef, uid: 'other' }, local: { path } };
        expect(await volumes.setUp(web)).toContain('belongs to another claim');
      }));

    const provisioned = { 'pv.kubernetes.io/provisioned-by': 'drydock.dev/local-path' };
    const bind = (objects: Objects, source: object, annotations = {}) => {
      const persistentVolume = { claimRef: { uid: 'uid-of-data' }, ...source };
      Object.assign(objects, { claim: { volumeName: 'disk' }, persistentVolume, annotations });
      return { persistentVolumeClaim: { claimName: 'data' } };
    };

    it.each([
      ['hostPath', { type: 'DirectoryOrCreate' }],
      ['local', {}],
    ])('opens a new provisioned %s volume to every user, below a closed parent', (type, fields) =>
      inWorld(async ({ world, objects, volumes, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const path = `${world.directory}/claims/disk`;
        const web = pod(bind(objects, { [type]: { path, ...fields } }, provisioned));
        expect(await files.describe(await hostPathOf(web))).toMatchObject({ mode: 0o777 });
        expect(await files.describe(`${world.directory}/claims`)).toMatchObject({ mode: 0o700 });
        await disk.makeDirectory(`${path}/data`);
        await files.setAccess(path, { mode: 0o700 });
        await volumes.tearDown();
        expect(await files.describe(await hostPathOf(web))).toMatchObject({ mode: 0o700 });
      }),
    );

    it('mounts a local volume with the option ro read-only', () =>
      inWorld(async ({ world, objects, pod, volumes }) => {
        const web = pod(
          bind(objects, { local: { path: `${world.directory}/v/pvc-1` }, mountOptions: ['ro'] }, provisioned),
        );
        await volumes.setUp(web);
        expect(await volumes.mountsOf(web.spec.containers[0], {})).toMatchObject([{ readOnly: true }]);
      }));

    it.each([
      ['lost+found', 0o700],
      ['photos', 0o755],
    ])('gives an existing parent of volumes that has %s the mode %i', (name, mode) =>
      inWorld(async ({ world, objects, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const parent = `${world.directory}/mounted`;
        await disk.makeDirectory(`${parent}/${name}`);
        await files.setAccess(parent, { mode: 0o755 });
        await hostPathOf(pod(bind(objects, { local: { path: `${parent}/pvc-1` } }, provisioned)));
        expect(await files.describe(parent)).toMatchObject({ mode });
      }),
    );

    it.each([
      ['hostPath', {}, '700'],
      ['hostPath', provisioned, '2770'],
      ['local', {}, '2770'],
    ])(
      'with fsGroup, leaves directories of a %s volume with annotations %j at mode %s',
      (type, annotations, mode) =>
        inWorld(async ({ world, objects, pod, hostPathOf }) => {
          const { disk, files } = world.platform;
          const path = `${world.directory}/disk`;
          await disk.makeDirectory(`${path}/private`);
          const securityContext = { fsGroup: (await files.describe(path))!.group };
          await hostPathOf(pod(bind(objects, { [type]: { path } }, annotations), { securityContext }));
          for (const each of [path, `${path}/private`])
            expect((await files.describe(each))!.mode.toString(8)).toBe(mode);
        }),
    );

    it.each([provisioned, {}])(
      'waits for the missing directory of a used volume with annotations %j',
      (annotations) =>
        inWorld(async ({ world, objects, volumes, pod, hostPathOf }) => {
          const { disk } = world.platform;
          const path = `${world.directory}/claims/disk`;
          const web = pod(bind(objects, { hostPath: { path, type: 'DirectoryOrCreate' } }, annotations));
          await hostPathOf(web);
          await disk.removeTree(`${world.directory}/claims`);
          await expect(volumes.mountsOf(web.spec.containers[0], {})).rejects.toThrow(`${path} is missing`);
          expect(await volumes.setUp(web)).toContain(`${path} is missing`);
          expect(await disk.exists(`${world.directory}/claims`)).toBe(false);
          await disk.makeDirectory(`${path}/restored`);
          expect(await hostPathOf(web)).toBe(path);
        }),
    );

    it('waits for a used volume on a node that has lost its records too', () =>
      inWorld(async ({ world, objects, volumes, pod }) => {
        const source = { local: { path: `${world.directory}/disk` } };
        const web = pod(bind(objects, source, { ...provisioned, 'drydock.dev/used': 'true' }));
        expect(await volumes.setUp(web)).toContain('the directory does not exist');
      }));

    it.each(['iscsi', 'fc'])('rejects a claim on a %s volume', (type) =>
      inWorld(async ({ objects, volumes, pod }) => {
        expect(await volumes.setUp(pod(bind(objects, { [type]: {} })))).toContain('has an unsupported type');
      }),
    );

    it('mounts a subPath, and never one outside the volume', () =>
      inWorld(async ({ world, volumes, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const part = pod({ emptyDir: {} }, { mount: { subPathExpr: 'logs/$(POD)' } });
        const path = await hostPathOf(part, { POD: 'web-1' });
        expect(path).toMatch(/\/v\/logs\/web-1$/);
        expect(await disk.exists(path)).toBe(true);
        await expect(hostPathOf(part, {})).rejects.toThrow('missing value for POD');
        await expect(hostPathOf(part, { POD: '' })).rejects.toThrow('missing value for POD');
        const whole = pod({ emptyDir: {} }, { mount: { subPathExpr: '$(POD)' } });
        await expect(hostPathOf(whole, { POD: '/tmp' })).rejects.toThrow('must not be an absolute path');
        for (const POD of ['logs/../..', 'logs/../logs'])
          await expect(hostPathOf(whole, { POD })).rejects.toThrow("must not contain '..'");
        const root = await hostPathOf(pod({ emptyDir: {} }));
        await files.makeLink(`${root}/trap`, world.directory);
        await files.makeLink(`${root}/fine`, 'logs');
        expect(await hostPathOf(pod({ emptyDir: {} }, { mount: { subPath: 'fine' } }))).toMatch(/\/v\/logs$/);
        for (const subPath of ['trap', 'trap/more']) {
          const { containers } = pod({ emptyDir: {} }, { mount: { subPath } }).spec;
          await expect(volumes.mountsOf(containers[0]!, {})).rejects.toThrow('leads outside its volume');
        }
        await files.makeLink(`${root}/dangling`, `${world.directory}/missing`);
        await expect(hostPathOf(pod({ emptyDir: {} }, { mount: { subPath: 'dangling' } }))).rejects.toThrow(
          'failed to prepare subPath "dangling"',
        );
      }));

    it('rejects a subPath that became a link after it was resolved', () =>
      inWorld(async ({ world, volumes, pod, hostPathOf }) => {
        const { disk, files } = world.platform;
        const root = await hostPathOf(pod({ emptyDir: {} }));
        await disk.makeDirectory(`${world.directory}/outside/c`);
        for (const subPath of ['a', 'b/c']) {
          const { containers } = pod({ emptyDir: {} }, { mount: { subPath } }).spec;
          const mounts = await volumes.mountsOf(containers[0]!, {});
          await disk.removeTree(`${root}/${subPath[0]}`);
          await files.makeLink(`${root}/${subPath[0]}`, `${world.directory}/outside`);
          await expect(volumes.pin(mounts)).rejects.toThrow(/symbolic link|no such resolved path/);
        }
      }));

    it('does not apply fsGroup through a directory that becomes a link meanwhile', () =>
      inWorld(async ({ world: { platform, directory } }) => {
        const { disk, files } = platform;
        for (const path of ['volume/a/key', 'outside/key']) await disk.makeDirectory(`${directory}/${path}`);
        const list = async (path: string) => {
          const names = await disk.list(path);
          if (!names.includes('key')) return names;
          await disk.removeTree(`${directory}/volume/a`);
          await files.makeLink(`${directory}/volume/a`, `${directory}/outside`);
          return names;
        };
        const { group } = (await files.describe(directory))!;
        await applyFsGroup({ files, disk: { list } }, `${directory}/volume`, group, { readOnly: false });
        for (const path of ['outside', 'outside/key'])
          expect(await files.describe(`${directory}/${path}`)).toMatchObject({ mode: 0o700 });
      }));

    it('completes an interrupted fsGroup change with OnRootMismatch', () =>
      inWorld(async ({ world: { platform, directory } }) => {
        const { disk, files } = platform;
        const volume = `${directory}/volume`;
        await disk.makeDirectory(`${volume}/a/b`);
        const list = async (path: string) => {
          const names = await disk.list(path);
          if (names.includes('b')) throw new Error('the storage is unavailable');
          return names;
        };
        const { group } = (await files.describe(directory))!;
        const apply = (through) =>
          applyFsGroup({ files, disk: through }, volume, group, {
            readOnly: false,
            policy: 'OnRootMismatch',
          });
        await expect(apply({ list })).rejects.toThrow('unavailable');
        await apply(disk);
        expect(await files.describe(`${volume}/a/b`)).toMatchObject({ mode: 0o2770 });
        // The root matches now, so the files below it are not read again.
        await apply({ list });
      }));

    it('passes on mount propagation, and keeps the mount path below the root', () =>
      inWorld(async ({ volumes, pod }) => {
        for (const [mountPropagation, propagation] of [
          ['None', undefined],
          ['HostToContainer', 'HostToContainer'],
          ['Bidirectional', 'Bidirectional'],
        ]) {
          const web = pod({ emptyDir: {} }, { mount: { mountPropagation, mountPath: 'a/../../../b/' } });
          await volumes.setUp(web);
          const [mount] = await volumes.mountsOf(web.spec.containers[0]!, {});
          expect([mount.propagation, mount.containerPath]).toEqual([propagation, '/b']);
        }
      }));

    it('writes no file outside a volume', () =>
      inWorld(async ({ world, objects, volumes, pod }) => {
        objects.configMap = { key: 'value' };
        for (const path of ['a/../../../escaped', '/escaped', '..data']) {
          const web = pod({ configMap: { name: 'settings', items: [{ key: 'key', path }] } });
          expect(await volumes.setUp(web)).toContain(`invalid file path "${path}"`);
        }
        expect(await world.platform.disk.exists(`${world.directory}/volumes/u1`)).toBe(false);
      }));

    it('applies the pod’s fsGroup to volumes', () =>
      inWorld(async ({ world, objects, volumes, pod, hostPathOf }) => {
        const { files } = world.platform;
        // Use the test user's own group, to which even a non-root user may assign files.
        const { group } = (await files.describe(world.directory)) ?? { group: 0 };
        const securityContext = { fsGroup: group };
        const path = await hostPathOf(pod({ emptyDir: {} }, { securityContext }));
        expect(await files.describe(path)).toMatchObject({ group, mode: 0o2777 });
        objects.secret = { key: 'aGlkZGVu' };
        const web = pod({ secret: { secretName: 's', defaultMode: 0o400 } }, { securityContext });
        await volumes.tearDown();
        expect(await files.describe(`${await hostPathOf(web)}/key`)).toMatchObject({ group, mode: 0o440 });
      }));

    it('preserves binary values', () =>
      inWorld(async ({ objects, pod, hostPathOf, world }) => {
        objects.secret = { raw: '/wD+' };
        const path = await hostPathOf(pod({ secret: { secretName: 's' } }));
        expect(await readFileIfExists(world.platform.disk, `${path}/raw`)).toEqual(
          new Uint8Array([255, 0, 254]),
        );
      }));
  });
}

volumesSuite('os', osWorld);
volumesSuite('sim', simWorld);

it('applies fsGroup below a directory whose name is not UTF-8, and measures it', async () => {
  const root = mkdtempSync(`${tmpdir()}/names-`);
  onTestFinished(() => void execSync(`rm -r ${root}`));
  const inner = Buffer.concat([Buffer.from(`${root}/é`), Buffer.of(0xff), Buffer.from('/💀')]);
  mkdirSync(inner, { recursive: true, mode: 0o700 });
  const platform = createOsPlatform({ hostname: 'node' });
  expect(await applyFsGroup(platform, root, statSync(root).gid, { readOnly: false })).toEqual({ count: 0 });
  expect(statSync(inner).mode & 0o7777).toBe(0o2770);
  expect(await platform.files.usage(root)).toMatchObject({ files: 3 });
});

it('rejects an empty directory in place of a used one, until its record is removed', async () => {
  const root = mkdtempSync(`${tmpdir()}/used-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const used = new UsedDirectories(createOsPlatform({ hostname: 'node' }), `${root}/used`);
  const volume = { path: `${root}/ann's disk`, owner: 'a' };
  mkdirSync(volume.path);
  await used.record(volume);
  await used.check(volume);
  renameSync(volume.path, `${root}/unmounted`);
  mkdirSync(volume.path);
  const { message } = await used.check(volume).catch((error) => error);
  expect(message).toContain('an empty directory has taken its place');
  await used.check({ ...volume, owner: 'a later volume' });
  rmSync(volume.path, { recursive: true });
  execSync(/`(rm -f .*)`/.exec(message)[1], { cwd: root });
  await used.check(volume, true);
});
