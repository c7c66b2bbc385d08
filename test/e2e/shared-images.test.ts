/** The image store that all local clusters of a user share. */
import childProcess, { execFileSync } from 'node:child_process';
import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { findBase, withExportableBase } from '../../src/host/images/base-image.ts';
import { withBuiltLayout } from '../../src/host/images/image-build.ts';
import { withImageTargets } from '../../src/host/images/image-targets.ts';
import { inheritConfig } from '../../src/host/images/inherit.ts';
import { joinImageStore, leaveImageStore } from '../../src/host/images/join-store.ts';
import { openImages } from '../../src/host/images/open-images.ts';
import { pruneStore } from '../../src/host/images/prune-store.ts';
import { HiddenDirectory } from '../../src/kubelet/runtime/hidden-directory.ts';
import { text } from '../kubelet/runtime/awkward-images.ts';
import { imageLayout, tar, writeLayout } from '../kubelet/runtime/image-archive.ts';
import { platform, removeDirectory, toolPath } from '../kubelet/runtime/image-runtimes.ts';
import { requires } from '../requirements.ts';
import { releaseDirectory } from '../tools.ts';
import { bootUserMachine } from './user-machine.ts';

let top: string;
const store = () => `${top}/drydock/images`;
const layers = () => readdirSync(`${store()}/layers`).filter((name) => !name.includes('.'));
const prune = (forgetsMissing = false) => pruneStore(platform, store(), forgetsMissing);
const node = (name: string, on = platform) => openImages(on, `${top}/${name}`, toolPath);
const layoutOf = (name: string, ...files: string[]) =>
  imageLayout(
    name,
    files.map((file) => tar([text(file, file)])),
  );

async function start(cluster: string, agents = 2): Promise<void> {
  for (let i = 1; i <= agents; i++) mkdirSync(`${top}/${cluster}/agent-${i}`, { recursive: true });
  expect(
    await joinImageStore({ dataDirectory: `${top}/${cluster}`, ids: undefined, stopPods: async () => {} }),
  ).toEqual([]);
}

function save(files): string {
  const layout = mkdtempSync(`${top}/layout-`);
  writeLayout(layout, files);
  return layout;
}

/** Imports an image with one layer for each file. */
async function add(agent: string, name: string, ...files: string[]) {
  return await (await node(agent)).importLayout(save(layoutOf(name, ...files)));
}

/** Returns the contents of the files that a node has for an image, lowest layer first. */
async function contents(agent: string, name: string): Promise<string | undefined> {
  const image = await (await node(agent)).find(name);
  const read = (layer) => readdirSync(layer).map((file) => readFileSync(join(layer, file), 'utf8'));
  return image?.layers.toReversed().flatMap(read).join(' ');
}

/** Serves one image in every repository. `private` needs a password, and `forged` has only the manifest and the config. */
async function startRegistry(files) {
  const manifest = JSON.parse(files[1].bytes.toString()).manifests[0].digest;
  const downloads: string[] = [];
  const server = createServer(({ url = '', headers }, response) => {
    if (url.includes('/private/') && headers.authorization !== `Basic ${btoa('kim:secret')}`)
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
    const suffix = url.replace(/\/1$/, `/${manifest}`).slice(-64);
    const { bytes } = files.find(({ path }) => path.endsWith(suffix)) ?? {};
    const isLayer = bytes?.includes('ustar') === true;
    if (isLayer) downloads.push(url.split('/')[2]!);
    if (bytes === undefined || (isLayer && url.includes('/forged/'))) response.writeHead(404).end();
    else response.end(bytes);
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close());
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, downloads };
}

/** Returns a platform whose disk rejects every change from the `step`th on, as if its process had died there. */
function crashingAt(step: number) {
  let steps = 0;
  const changes = new Set(['open', 'makeDirectory', 'rename', 'remove', 'removeTree', 'syncDirectory']);
  const disk = new Proxy(platform.disk, {
    get:
      (target, key) =>
      (...args) =>
        changes.has(key) && args[1] !== 'read' && ++steps >= step
          ? Promise.reject(new Error('crash'))
          : target[key](...args),
  });
  return { ...platform, disk };
}

/** Runs `work`, and fails its `step`th rename or start of a program. */
async function crashingAtCall(step: number, work: () => Promise<void>): Promise<void> {
  let steps = 0;
  const spies = [
    [fs, 'renameSync'],
    [fs.promises, 'rename'],
    [childProcess, 'spawn'],
  ].map(([module, name]) => {
    const real = module[name];
    return vi.spyOn(module, name).mockImplementation((...args) => {
      if (++steps === step) throw new Error('crash');
      return real(...args);
    });
  });
  syncBuiltinESMExports();
  try {
    await work();
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
}

/** Calls `attempt` with 1, 2 and so on until it succeeds, and `check` after each crash. Returns the number of crashes. */
async function crashAtEachStep(
  attempt: (step: number) => Promise<unknown>,
  check: (step: number) => Promise<void>,
) {
  for (let step = 1; ; step++) {
    const error = await attempt(step).then(
      () => undefined,
      (each) => each,
    );
    if (error === undefined) return step - 1;
    expect(inspect(error, { depth: 5 })).toContain('crash');
    await check(step);
  }
}

describe('the shared image store', { timeout: 300_000 }, () => {
  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'drydock-shared-'));
    vi.stubEnv('XDG_DATA_HOME', top);
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await removeDirectory(top);
  });

  it('has each layer once, and the names of each cluster apart', async () => {
    await Promise.all([start('a'), start('b')]);
    await Promise.all([add('a/agent-1', 'app:1', 'base', 'a'), add('b/agent-1', 'app:1', 'base', 'b')]);
    await start('a', 3);
    expect([await contents('a/agent-3', 'app:1'), await contents('b/agent-2', 'app:1')]).toEqual([
      'base a',
      'base b',
    ]);
    expect(layers()).toHaveLength(3);
    leaveImageStore(`${top}/a`);
    expect([readdirSync(`${store()}/clusters`).length, layers().length]).toEqual([1, 3]);
    expect(await prune()).toEqual({ layers: 1, missing: [] });
    expect(await contents('b/agent-2', 'app:1')).toBe('base b');
  });

  it('keeps what another cluster lists, or a container uses', async () => {
    await Promise.all([start('a'), start('b')]);
    await add('a/agent-1', 'app:1', 'base', 'old');
    await add('b/agent-1', 'base:1', 'base');
    const running = await node('a/agent-2');
    const { id, layers: mounted } = (await running.find('app:1'))!;
    await running.hold!(new Set([id]));
    await (await node('a/agent-1')).remove('app:1');
    expect(await contents('a/agent-1', 'app:1')).toBe('base old');
    await add('a/agent-1', 'app:1', 'base', 'new');
    await (await node('a/agent-1')).remove(id);
    await prune();
    expect(await contents('a/agent-2', id)).toBe('base old');
    for (const image of [id, 'app:1']) await (await node('a/agent-1')).remove(image, { isByUser: true });
    await prune();
    expect([mounted.every(existsSync), layers().length]).toEqual([true, 2]);
    await running.hold!(new Set());
    await prune();
    expect([await contents('b/agent-1', 'base:1'), layers().length]).toEqual(['base', 1]);
  });

  it('follows a cluster that is moved or copied, and forgets a missing one only on request', async () => {
    await start('a');
    await add('a/agent-1', 'app:1', 'a');
    renameSync(`${top}/a`, `${top}/moved`);
    expect(await prune()).toEqual({ layers: 0, missing: [`${top}/a`] });
    await start('moved');
    execFileSync('cp', ['-a', `${top}/moved`, `${top}/copy`]);
    await start('copy');
    expect(await contents('copy/agent-2', 'app:1')).toBe('a');
    await add('copy/agent-1', 'app:1', 'copy');
    await removeDirectory(`${top}/copy`);
    expect(await prune(true)).toEqual({ layers: 1, missing: [] });
    expect(await contents('moved/agent-2', 'app:1')).toBe('a');
  });

  it('gives a private image only to a node that has the credentials', async () => {
    const { host, downloads } = await startRegistry(layoutOf('unused', 'secret'));
    const keyring = () => [{ username: 'kim', password: 'secret' }];
    await start('a');
    const id = await (await node('a/agent-1')).pull(`${host}/private/app:1`, { keyring });
    const other = await node('a/agent-2');
    await expect(other.pull(id, { never: true })).rejects.toThrow('is not on this node');
    await expect(other.pull(`${host}/private/app:1`)).rejects.toThrow('401');
    await expect(other.pull(`${host}/forged/app:1`)).rejects.toThrow('not found');
    expect(await other.pull(`${host}/private/app:1`, { keyring })).toBe(id);
    expect([downloads, layers().length]).toEqual([['private', 'forged'], 1]);
  });

  it('names an imported image when the pull of its namesake fails', async () => {
    const { host } = await startRegistry(layoutOf('unused', 'a'));
    await start('a');
    expect(await add('a/agent-1', 'localhost/app:2', 'a')).toEqual([
      'localhost/app:2',
      'docker.io/library/app:2',
    ]);
    await expect((await node('a/agent-2')).pull(`${host}/app:2`)).rejects.toThrow(
      'the node has the imported image localhost/app:2',
    );
  });

  it('survives a crash at each step of an import, a pull and a removal', async () => {
    const { host } = await startRegistry(layoutOf('unused', 'base', 'pulled'));
    await Promise.all([start('a'), start('b')]);
    await add('b/agent-1', 'kept:1', 'base');
    const layout = save(layoutOf('app:1', 'base', 'imported'));
    const clear = async (name: string) => {
      await (await node('a/agent-1')).remove(name, { isByUser: true });
      expect([await contents('b/agent-1', 'kept:1'), layers().length]).toEqual(['base', 1]);
    };
    for (const [name, expected, install] of [
      ['app:1', 'base imported', (images) => images.importLayout(layout)],
      [`${host}/app:1`, 'base pulled', (images) => images.pull(`${host}/app:1`)],
    ] as const) {
      const recover = async () => {
        expect([undefined, expected]).toContain(await contents('a/agent-1', name));
        await install(await node('a/agent-1'));
        expect(await contents('a/agent-1', name)).toBe(expected);
      };
      const installs = await crashAtEachStep(
        async (step) => install(await node('a/agent-1', crashingAt(step))),
        () => recover().then(() => clear(name)),
      );
      const removals = await crashAtEachStep(
        async (step) => (await node('a/agent-1', crashingAt(step))).remove(name, { isByUser: true }),
        recover,
      );
      expect(Math.min(installs, removals)).toBeGreaterThan(8);
    }
    await prune();
    expect([readdirSync(`${store()}/scratch`), readdirSync(`${store()}/blobs`).length]).toEqual([[], 1]);
  });

  it('takes over the images of nodes, also after a crash at each step', async () => {
    const { host } = await startRegistry(layoutOf('unused', 'pulled'));
    for (const agent of ['old/agent-1', 'old/agent-2']) {
      await add(agent, 'app:1', 'base', 'app');
      await add(agent, 'own:1', agent.slice(-1));
    }
    await (await node('old/agent-2')).pull(`${host}/app:1`);
    const check = async (step: number) => {
      await start(`c${step}`, 3);
      const viewOf = (i) =>
        Promise.all(['app:1', 'own:1', `${host}/app:1`].map((name) => contents(`c${step}/agent-${i}`, name)));
      expect(await Promise.all([1, 2, 3].map(viewOf))).toEqual([
        ['base app', '1', undefined],
        ['base app', '2', 'pulled'],
        ['base app', '1', undefined],
      ]);
      expect([existsSync(`${top}/c${step}/agent-1/images`), layers().length]).toEqual([false, 5]);
      leaveImageStore(`${top}/c${step}`);
      expect(await prune()).toEqual({ layers: 5, missing: [] });
    };
    const crashes = await crashAtEachStep((step) => {
      execFileSync('cp', ['-a', `${top}/old`, `${top}/c${step}`]);
      return crashingAtCall(step, () => start(`c${step}`));
    }, check);
    await check(crashes + 1);
    expect(crashes).toBeGreaterThan(6);
  });

  it('is covered in volumes that contain it, and is no volume itself', async () => {
    await start('a');
    symlinkSync(`${store()}/layers`, `${top}/link`);
    const hidden = new HiddenDirectory(platform, store());
    const coversOf = (hostPath) =>
      hidden.listCovers([{ hostPath, containerPath: '/host', readOnly: false }], `${top}/empty`);
    expect(await coversOf(top)).toEqual([
      { hostPath: `${top}/empty`, containerPath: '/host/drydock/images', readOnly: true },
    ]);
    expect(await coversOf(`${top}/a`)).toEqual([]);
    await expect(coversOf(`${top}/link`)).rejects.toThrow('it is in the image store');
    await expect(hidden.check(`${top}/link/new/directory`)).rejects.toThrow('it is in the image store');
  });

  describe('has the base of a build', () => {
    const base = () =>
      imageLayout(
        'base:1',
        [
          tar([
            { path: 'usr/bin/', mode: 0o711, uid: 0 },
            text('usr/bin/sh', 'sh'),
            { path: 'bin', link: 'usr/bin' },
          ]),
        ],
        {
          Env: ['A=1'],
        },
      );
    const build = () => {
      mkdirSync(`${top}/app/bin`, { recursive: true });
      writeFileSync(`${top}/app/bin/app`, 'app');
      return { directory: `${top}/app`, name: 'app:1', architecture: 'amd64', config: { Env: ['B=2'] } };
    };
    const expectBuilt = async () => {
      const {
        layers: [own, lower],
        config,
      } = (await (await node('a/agent-2')).find('app:1'))!;
      expect(config.Env).toEqual([expect.stringMatching(/^PATH=/), 'A=1', 'B=2']);
      expect([readdirSync(own), readdirSync(`${own}/usr/bin`), readdirSync(`${lower}/usr/bin`)]).toEqual([
        ['usr'],
        ['app'],
        ['sh'],
      ]);
      expect(execFileSync('stat', ['-c%a', `${own}/usr/bin`], { encoding: 'utf8' })).toBe('711\n');
    };
    const imported = async (agent) => (await (await node(agent)).importLayout(save(base())))[0];
    const saved = async () => save(base());
    const pushed = async () => `${(await startRegistry(base())).host}/base:1`;

    it.each([
      ['the cluster', () => imported('a/agent-1')],
      ['another cluster', () => imported('b/agent-1')],
      ['a saved image', saved],
      ['a registry', pushed],
    ])('from %s', async (source, provide) => {
      await Promise.all([start('a'), start('b')]);
      const from = await provide();
      await withImageTargets([`${top}/a/agent-1`], undefined, async ([target]) => {
        const found = await findBase(platform, from, target);
        await withBuiltLayout({ ...build(), base: found }, (layout) =>
          target.builder.importLayout(layout, undefined, found),
        );
      });
      expect((await node('a/agent-1')).list()).toHaveLength(source === 'the cluster' ? 2 : 1);
      await prune();
      await expectBuilt();
    });

    it.each([
      ['a saved image', saved],
      ['a registry', pushed],
    ])('that is exported with the layers of %s', async (_, provide) => {
      await start('a');
      await withExportableBase(platform, await provide(), undefined, (found, archives) =>
        withBuiltLayout({ ...build(), base: found, archives }, async (layout) =>
          (await node('a/agent-1')).importLayout(layout),
        ),
      );
      await expectBuilt();
    });

    it('whose settings it inherits as a Dockerfile does', () => {
      const config = {
        Env: ['PATH=/opt', 'A=1'],
        Entrypoint: ['old'],
        Cmd: ['x'],
        WorkingDir: '/srv',
        User: '7',
        Labels: { a: 'b' },
      };
      const inherit = (own, more = {}) => {
        const bytes = Buffer.from(
          JSON.stringify({ config: { ...config, ...more }, history: [{}], rootfs: { diff_ids: ['low'] } }),
        );
        return inheritConfig(bytes, own, { architecture: 'amd64', diffId: 'top' });
      };
      expect(inherit({})).toMatchObject({ config, history: [{}, {}], rootfs: { diff_ids: ['low', 'top'] } });
      expect(inherit({ Entrypoint: ['new'], Env: ['A=2'], WorkingDir: 'app' }).config).toEqual({
        ...config,
        Env: ['PATH=/opt', 'A=2'],
        Entrypoint: ['new'],
        Cmd: undefined,
        WorkingDir: '/srv/app',
      });
      expect(() => inherit({}, { OnBuild: ['RUN make'] })).toThrow('ONBUILD');
    });
  });
});

describe(
  'an ordinary user',
  { ...requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads', 'release'), timeout: 600_000 },
  () => {
    const prelude = `data=~/.local/share/drydock; export KUBECONFIG=$data/clusters/old/kubeconfig
eventually() { local end=$((SECONDS + 90)); until "$@"; do ((SECONDS < end)) || return 1; sleep 1; done; }
layers() { ls $data/images/layers | grep -vcF . || :; }`;
    const pod = (name, nodeName, container, volumes = []) => {
      const spec = { nodeName, volumes, containers: [{ name: 'c', image: 'app:1', ...container }] };
      return `echo '${JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec })}' | kubectl apply -f - >&2`;
    };
    const eventOf = (name, pattern) =>
      `eventually sh -c 'kubectl events --for pod/${name} | grep -o -m 1 "${pattern}"'`;

    it('upgrades a cluster of the last release, builds on its image, and imports in parallel', async () => {
      const machine = await bootUserMachine();
      const run = (script) => machine(`${prelude}\n${script}`);
      const home = (await run('pwd')).trim();
      const files = [
        { path: 'bin/busybox', bytes: readFileSync('/bin/busybox') },
        ...['sh', 'sleep', 'stat', 'cat', 'ls', 'touch'].map((name) => ({
          path: `bin/${name}`,
          link: 'busybox',
        })),
        { ...text('owned'), uid: 999 },
      ];
      const config = { Env: ['PATH=/bin'], Cmd: ['sleep', '600'] };
      writeFileSync(`${home}/base.tar`, tar(imageLayout('base:1', [tar(files)], config)), { mode: 0o644 });
      const large = tar([{ path: 'data', bytes: Buffer.alloc(20e6, 'x') }]);
      writeFileSync(`${home}/large.tar`, tar(imageLayout('large:1', [large])), { mode: 0o644 });

      const upgraded =
        await run(`old() { node ../drydock/.cache/tools/${releaseDirectory}/dist/program/cli/drydock.js "$@"; }
{ old local create old --servers 1 --agents 1; old image import base.tar --cluster old; drydock local stop old
echo 'cluster: {agents: 2}' >cluster.yaml; drydock local start old --config cluster.yaml
mkdir app; echo edited >app/file; drydock image build app --from base:1 --tag localhost/app:1 --cluster old; } >&2
${pod('app', 'agent-2', { volumeMounts: [{ name: 'v', mountPath: '/host' }] }, [{ name: 'v', hostPath: { path: `${home}/.local/share/drydock` } }])}
${pod('inside', 'agent-1', { volumeMounts: [{ name: 'v', mountPath: '/host' }] }, [{ name: 'v', hostPath: { path: `${home}/.local/share/drydock/images/layers/new` } }])}
${pod('absent', 'agent-1', { command: ['/no/such'] })}
kubectl wait --for condition=Ready --timeout 90s pod app >&2
{ drydock image remove app:1 --cluster old; drydock image prune; } >&2
kubectl exec app -- sh -c 'cat /file; stat -c %u /owned; ls /host/images; touch /host/images/x 2>&1 || :'
${eventOf('inside', 'it is in the image store')}; layers`);
      expect(upgraded).toBe(
        'edited\n999\ntouch: /host/images/x: Read-only file system\nit is in the image store\n2\n',
      );
      const message = await run(`kubectl get pod absent -o jsonpath='{..message}'`);
      expect(message).toContain('/no/such');
      expect(message).not.toContain('cannot start sh');

      // The first import is killed while it unpacks, and its tar lives on.
      const parallel = await run(`drydock local stop old --force >&2
setsid drydock image import large.tar --cluster old >&2 & killed=$!
until compgen -G "$data/images/layers/*.draft" >&2 || ! kill -0 $killed; do sleep 0.01; done 2>/dev/null; kill -9 -- -$killed || :
for name in a b c; do drydock image import large.tar --name $name --cluster old >&2 & jobs+=($!); done
drydock image prune >&2; for job in \${jobs[@]}; do wait $job; done
layers; cat $data/images/layers/*/data | wc -c; drydock image list --cluster old | grep -c 'library/[abc]:.*library/[abc]:.*library/[abc]:'
drydock local delete old >&2; layers; drydock image prune >&2
find $data -mindepth 2 -not -name '*.lock' -not -name 'LOCK*' -printf '%P\\n' | sort`);
      expect(parallel).toBe(
        '3\n20000000\n2\n3\nimages/blobs\nimages/clusters\nimages/layers\nimages/scratch\nimages/version\n',
      );
    });
  },
);
