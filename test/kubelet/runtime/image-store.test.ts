import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';

import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { withLayout } from '../../../src/host/admin/agent-images.ts';
import { withUserErrors } from '../../../src/host/images/user-errors.ts';
import { ArchiveFile } from '../../../src/kubelet/runtime/images/archive-file.ts';
import { ImageStore } from '../../../src/kubelet/runtime/images/image-store.ts';
import { readMergedTree } from '../../../src/kubelet/runtime/images/layer-index.ts';
import { LayerTree } from '../../../src/kubelet/runtime/images/layer-tree.ts';
import { parseConfig } from '../../../src/kubelet/runtime/images/manifest.ts';
import { InvalidLayerError } from '../../../src/kubelet/runtime/images/tar-format.ts';
import { readTarEntries } from '../../../src/kubelet/runtime/images/tar-reader.ts';
import { text } from './awkward-images.ts';
import { imageLayout, tar, writeLayout } from './image-archive.ts';
import { platform, removeDirectory, toolPath } from './image-runtimes.ts';
import { isRoot, requires } from '../../requirements.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-store-'));
});
afterEach(() => removeDirectory(directory));

function openStore(path = toolPath): Promise<ImageStore> {
  return ImageStore.open(platform, {
    directory: `${directory}/images`,
    architecture: 'amd64',
    toolPath: path,
    isRoot,
  });
}

/** Imports an image and returns its layer directories, starting with the top one. */
async function unpack(layers: Buffer[], store?: ImageStore): Promise<readonly string[]> {
  const images = store ?? (await openStore());
  writeLayout(`${directory}/layout`, imageLayout('app:1', layers));
  await images.importLayout(`${directory}/layout`);
  return (await images.find('app:1'))!.layers;
}

const layerFiles = () => readdirSync(`${directory}/images/layers`);

describe('a layer', () => {
  it('changes nothing outside its directory', async () => {
    const outside = `${directory}/outside`;
    mkdirSync(outside);
    writeFileSync(`${outside}/own`, 'kept');
    const [top] = await unpack([
      tar([{ path: 'lower-link', link: outside }]),
      tar([
        text(`${outside}/own`, 'absolute'),
        text('../../../../outside/own', 'relative'),
        { path: 'link', link: outside },
        text('link/through'),
        text('link/.wh.own'),
        text('lower-link/own', 'through the lower link'),
        text('lower-link/.wh..wh..opq'),
        text(`a\n${outside}/.wh.own`),
      ]),
    ]);
    expect(readdirSync(outside)).toEqual(['own']);
    expect(readFileSync(`${outside}/own`, 'utf8')).toBe('kept');
    expect(readdirSync(`${top}${outside}`)).toEqual(['own', 'through']);
    expect(readFileSync(`${top}/outside/own`, 'utf8')).toBe('relative');
  });

  it('hides lower files when it deletes and recreates a directory, or makes the root opaque', async () => {
    const layers = await unpack([
      tar([text('a/old'), text('b')]),
      tar([text('.wh.a'), text('a/new'), text('c'), text('.wh.c')]),
      tar([text('.wh..wh..opq'), text('d')]),
    ]);
    const recreated = await readMergedTree(platform.disk, layers.slice(1));
    expect([...recreated.children.keys()].toSorted()).toEqual(['a', 'b', 'c']);
    expect(lstatSync(`${layers[1]}/a/old`).isCharacterDevice()).toBe(true);
    expect([...(await readMergedTree(platform.disk, layers)).children.keys()]).toEqual(['d']);
    expect(readdirSync(layers[0]!)).toEqual(['a', 'b', 'c', 'd']);
  });

  it.each([
    ['text', Buffer.from('<html>'.repeat(200)), 'not a tar archive'],
    ['a truncated file', tar([text('a', 'x'.repeat(2000))]).subarray(0, 1500), 'truncated'],
    ['truncated gzip', gzipSync(tar([text('a')])).subarray(0, 30), 'unexpected end of file'],
    [
      'a hard link out of the layer',
      tar([{ path: 'a', hardLink: '/etc/passwd' }]),
      'not a file of the same layer',
    ],
    ['a whiteout of the parent', tar([text('a/.wh...')]), 'invalid whiteout "a/.wh..."'],
    ['a file below a file', tar([text('a'), text('a/b')]), 'a parent of "a/b" is not a directory'],
    ['a loop of links', tar([{ path: 'a', link: 'a' }, text('a/b')]), 'too many levels'],
    ['an owner beyond 32 bits', tar([text('a', 'x', { uid: 2 ** 32 })]), 'uid of "a" is out of range'],
    ['a path beyond PATH_MAX', tar([text('a/'.repeat(2100))]), 'exceeds 4095 bytes'],
    [
      'a name beyond NAME_MAX',
      tar([text('a'.repeat(256)), text('b', 'x'.repeat(3e6))]),
      'File name too long',
    ],
  ])('with %s is rejected and leaves nothing', async (_name, layer, message) => {
    await expect(unpack([layer])).rejects.toMatchObject({
      code: 'ImagePull',
      message: expect.stringContaining(message),
    });
    expect(layerFiles()).toEqual([]);
  });

  it('may be empty, or lack its end marker and padding', async () => {
    const [top, empty] = await unpack([Buffer.alloc(0), tar([text('a', 'abc')]).subarray(0, 515)]);
    expect(readdirSync(empty!)).toEqual([]);
    expect(readFileSync(`${top}/a`, 'utf8')).toBe('abc');
  });

  it.for(['gzip', 'zstd', 'xz', 'bzip2'])(
    'may be compressed with %s',
    requires('compressors'),
    async (program) => {
      const [top] = await unpack([execFileSync(program, ['-c'], { input: tar([text('a', program)]) })]);
      expect(readFileSync(`${top}/a`, 'utf8')).toBe(program);
    },
  );

  it('may have a zstd window above 128 MiB', requires('compressors'), async () => {
    // A frame whose header states a window of 1 GiB, with one raw block.
    const layer = tar([text('a', 'wide')]);
    const header = Buffer.from('28b52ffd00a0000000', 'hex');
    header.writeUIntLE(layer.length * 8 + 1, 6, 3);
    const [top] = await unpack([Buffer.concat([header, layer])]);
    expect(readFileSync(`${top}/a`, 'utf8')).toBe('wide');
  });

  it('names the package when its decompressor is missing', async () => {
    mkdirSync(`${directory}/bin`);
    for (const name of ['sh', 'unshare']) {
      symlinkSync(
        execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim(),
        `${directory}/bin/${name}`,
      );
    }
    const unpacked = unpack([Buffer.from('28b52ffd0000', 'hex')], await openStore(`${directory}/bin`));
    await expect(unpacked).rejects.toThrow(
      'compressed with zstd, which is not on PATH: install the package zstd',
    );
  });

  it.each([
    ['--format=v7'],
    ['--format=ustar'],
    ['--format=gnu', '--sparse'],
    ...['0.0', '0.1', '1.0'].map((version) => ['--format=posix', `--sparse-version=${version}`]),
  ])('may be written by tar %s %s', async (...options) => {
    const isOld = options.length === 1;
    const name = options[0] === '--format=v7' ? 'short/file' : `${'d'.repeat(90)}/${'f'.repeat(90)}`;
    const root = `${directory}/root`;
    mkdirSync(join(root, name, '..'), { recursive: true });
    // More runs than fit into the first block of any format's map.
    const file = openSync(join(root, name), 'w');
    for (let i = 1; i <= 60; i++) writeSync(file, `run ${i}`, i * 16_384);
    ftruncateSync(file, 1_200_001);
    closeSync(file);
    symlinkSync(isOld ? 'short' : name, `${root}/link`);
    const [top] = await unpack([
      execFileSync('tar', [...options, '-cf', '-', '-C', root, '.'], { maxBuffer: 1 << 24 }),
    ]);
    expect(readFileSync(join(top!, name)).equals(readFileSync(join(root, name)))).toBe(true);
    expect(readlinkSync(`${top}/link`)).toBe(readlinkSync(`${root}/link`));
  });

  it('is removed with its index even if its directories are read-only', async () => {
    const store = await openStore();
    await unpack(
      [tar([{ path: 'closed/', mode: 0 }, text('closed/a'), { path: 'usr/', mode: 0o555 }, text('usr/a')])],
      store,
    );
    expect(layerFiles()).toHaveLength(2);
    await store.remove('app:1');
    expect(layerFiles()).toEqual([]);
  });

  it('of random entries is rejected or becomes a list that cannot leave the layer', async () => {
    const path = fc
      .array(fc.constantFrom('a', 'b', '..', '.', '', '.wh.a', '.wh..wh..opq'), {
        minLength: 1,
        maxLength: 4,
      })
      .map((names) => names.join('/'));
    const entry = fc.oneof(
      fc.record({ path }),
      fc.record({ path, link: path }),
      fc.record({ path, hardLink: path }),
    );
    let accepted = 0;
    const property = fc.property(fc.array(entry, { maxLength: 6 }), async (files) => {
      const bytes = tar(files);
      const archive = new ArchiveFile(
        { read: async (from, length) => bytes.subarray(from, from + length) },
        bytes.length,
      );
      const tree = new LayerTree({ keepsDevices: true });
      try {
        for await (const each of readTarEntries(archive)) tree.add(each);
      } catch (error) {
        expect(error).toBeInstanceOf(InvalidLayerError);
        return;
      }
      accepted++;
      const types = new Map([['', 'directory']]);
      for (const { path, type, linkTarget } of tree.list(await readMergedTree(platform.disk, []))) {
        const names = path.split('/');
        expect(['', '.', '..']).not.toContain(names.pop());
        expect(types.get(names.join('/'))).toBe('directory');
        expect(types.has(path)).toBe(false);
        if (type === 'hardlink') expect(['file', 'symlink']).toContain(types.get(linkTarget!));
        types.set(path, type);
      }
    });
    await fc.assert(property, { numRuns: 500 });
    expect(accepted).toBeGreaterThan(100);
  });
});

describe('an imported image', () => {
  it('is pinned until another image takes its name', async () => {
    await unpack([tar([text('first')])]);
    const running = await openStore();
    expect(running.list()).toMatchObject([{ pinned: true }]);
    await unpack([tar([text('second')])]);
    const images = (await openStore()).list();
    expect(images.map(({ tags, pinned }) => `${tags.length} ${pinned}`).toSorted()).toEqual([
      '0 false',
      '1 true',
    ]);
    // The agent must see what `drydock image` has pinned, before it collects garbage.
    await running.usage();
    expect(running.list()).toEqual(images);
  });

  it('is the one for this machine if the layout lists several platforms', async () => {
    const manifests = ['arm64', 'amd64', 's390x'].map((architecture) => {
      const layout = imageLayout('app:1', [tar([text(architecture)])]);
      writeLayout(`${directory}/layout`, layout);
      return {
        ...JSON.parse(layout[1]!.bytes!.toString()).manifests[0],
        platform: { os: 'linux', architecture },
      };
    });
    writeFileSync(`${directory}/layout/index.json`, JSON.stringify({ manifests }));
    const store = await openStore();
    await store.importLayout(`${directory}/layout`);
    expect(readdirSync((await store.find('app:1'))!.layers[0]!)).toEqual(['amd64']);
  });
});

describe('saved images', () => {
  const json = (value) => Buffer.from(JSON.stringify(value));
  const digestOf = (bytes, algorithm = 'sha256') =>
    `${algorithm}:${createHash(algorithm).update(bytes).digest('hex')}`;
  const layerOf = (name) => tar([text(name)]);
  const configOf = (names, architecture = 'amd64') =>
    json({ os: 'linux', architecture, rootfs: { diff_ids: names.map((name) => digestOf(layerOf(name))) } });
  let blobs;
  beforeEach(() => void (blobs = []));

  function put(bytes, fields = {}, algorithm = 'sha256') {
    const digest = digestOf(bytes, algorithm);
    blobs.push({ path: `./blobs/${digest.replace(':', '/')}`, bytes });
    return { digest, size: bytes.length, ...fields };
  }
  const mediaType = 'application/vnd.oci.image.layer.v1.tar+gzip';
  const image = (file, { architecture = 'amd64', algorithm = 'sha256', more = [] } = {}) => {
    const layers = [put(layerOf(file), { mediaType, annotations: null }, algorithm), ...more];
    return put(json({ config: put(configOf([file], architecture), {}, algorithm), layers }), {}, algorithm);
  };
  const index = (...manifests) => put(json({ manifests }));
  const on = (architecture, entry) => ({ ...entry, platform: { os: 'linux', architecture } });
  const named = (name, entry) => ({ ...entry, annotations: { 'org.opencontainers.image.ref.name': name } });
  const oci = (...manifests) => tar([...blobs, { path: 'index.json', bytes: json({ manifests }) }]);
  const nest = (depth, entry) => (depth === 0 ? entry : nest(depth - 1, index(entry)));

  /** Like the archive of Docker 24, it has a link instead of a layer that it has already. */
  const docker = (...overrides) =>
    tar([
      { path: '1/layer.tar', bytes: layerOf('a') },
      { path: '2/layer.tar', link: '../1/layer.tar' },
      { path: '3.tar.gz', bytes: gzipSync(layerOf('b')) },
      { path: 'a.json', bytes: configOf(['a']) },
      { path: 'b.json', bytes: configOf(['a', 'b']) },
      {
        path: 'manifest.json',
        bytes: json([
          { Config: 'a.json', RepoTags: ['a:1', 'a:2'], Layers: ['1/layer.tar'] },
          { Config: 'b.json', RepoTags: ['b:1'], Layers: ['2/layer.tar', '3.tar.gz'] },
        ]),
      },
      ...overrides,
    ]);

  /** Imports like the command, and returns each name with the files of its layers. */
  async function importArchive(archive, name?, input = `${directory}/archive`) {
    writeFileSync(`${directory}/archive`, archive);
    const store = await openStore();
    const found = [];
    await withLayout(input, async (path) => {
      expect(readdirSync(directory).filter((each) => each !== 'images')).toEqual(['archive']);
      for (const each of await withUserErrors(store.importLayout(path, name))) {
        const files = (await store.find(each))!.layers.flatMap((layer) => readdirSync(layer));
        found.push(`${each.replace('docker.io/library/', '')}=${files.join('')}`);
      }
    });
    return found.join(' ');
  }

  it.each([
    ['nested indexes', () => nest(3, image('a'))],
    [
      'a first nested index for another platform',
      () => index(index(on('s390x', image('b'))), index(on('x86_64', image('a')))),
    ],
    ['platforms only in the configs', () => index(image('b', { architecture: 'arm64' }), image('a'))],
    ['SHA-512 digests', () => image('a', { algorithm: 'sha512' })],
    [
      'an attachment among its layers',
      () => image('a', { more: [put(json({}), { mediaType: 'application/spdx+json' })] }),
    ],
  ])('may have %s', async (_, create) => {
    expect(await importArchive(oci(named('app:1', create())))).toBe('app:1=a');
  });

  it('may have no layers', async () => {
    expect(
      await importArchive(oci(named('app:1', put(json({ config: put(configOf([])), layers: null }))))),
    ).toBe('app:1=');
    expect((await (await openStore()).find('app:1'))!.layers).toHaveLength(1);
  });

  it("may be in Docker's archive, which may be compressed and piped", async () => {
    expect(await importArchive(docker())).toBe('a:1=a a:2=a b:1=ba');
    const emptyIndex = { path: 'index.json', bytes: json({ manifests: null }) };
    expect(await importArchive(gzipSync(docker(emptyIndex)), 'b:1')).toBe('b:1=ba');
    const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([gzipSync(docker())]));
    onTestFinished(() => stdin.mockRestore());
    expect(await importArchive('', undefined, '-')).toBe('a:1=a a:2=a b:1=ba');
  });

  it("may be skopeo's directory", async () => {
    image('a');
    const files = blobs.map(({ path, bytes }) => ({ path: path.slice(-64), bytes }));
    expect(await importArchive(tar([...files, { ...files.at(-1), path: 'manifest.json' }]), 'app:1')).toBe(
      'app:1=a',
    );
  });

  it('are selected by their tag', async () => {
    expect(await importArchive(oci(named('1', image('a')), named('2', image('b'))), 'app:1')).toBe('app:1=a');
  });

  it.each([
    ['only a tag', () => oci(named('1.4', image('a'))), 'has only the tag "1.4": specify a name'],
    ['no name', () => oci(image('a')), 'has no name'],
    ['an invalid name', () => oci(image('a')), 'invalid image name "A B"', 'A B'],
    ['one name for several images', docker, '--name must match one of a:1, a:2, b:1', 'c:1'],
    ['no image', () => oci(), 'it lists no image'],
    [
      'another platform',
      () => oci(named('a:1', nest(1, index(on('s390x', image('a')))))),
      'platforms are linux/s390x',
    ],
    ['endless nesting', () => oci(named('a:1', nest(40, image('a')))), 'more than 32 nested entries'],
    ['schema 1', () => oci(named('a:1', put(json({ fsLayers: [] })))), 'obsolete schema 1'],
    ['a damaged layer', () => docker({ path: '1/layer.tar', bytes: layerOf('x') }), 'is damaged'],
    [
      'a link out of the archive',
      () => docker({ path: 'a.json', link: `${directory}/archive` }),
      '"a.json" of manifest.json is missing',
    ],
    [
      'a loop of links',
      () => docker({ path: 'a.json', link: 'a.json' }),
      '"a.json" of manifest.json is missing',
    ],
    ['a root file system', () => layerOf('bin'), 'use `drydock image build`'],
    ['no bytes', () => '', 'it is empty'],
    ['text', () => 'text'.repeat(200), 'not a tar archive'],
    ['one word', () => 'text', 'not a tar archive'],
    ['a truncated archive', () => docker().subarray(0, 1000), 'truncated'],
    ['truncated gzip', () => gzipSync(docker()).subarray(0, 100), 'unexpected end of file'],
  ])('with %s are rejected', async (_, create, message, name?) => {
    const error = await importArchive(create(), name).catch((each) => each);
    expect(error).toMatchObject({ name: 'UserError', message: expect.stringContaining(message) });
    expect(error.message).toContain(`failed to import ${directory}/archive: `);
  });
});

describe('values of an image', () => {
  it.each([
    [{ config: { digest: `sha256:${'0'.repeat(64)}`, size: 1 }, layers: [] }, 'is not an image index'],
    [
      { manifests: [{ digest: `sha256:${'0'.repeat(64)}`, size: 1, annotations: { name: 1 } }] },
      'invalid manifest: expected an image manifest or an image index',
    ],
    [
      { manifests: [{ digest: `sha256:${'0'.repeat(64)}`, size: -1 }] },
      'invalid manifest: expected an image manifest or an image index',
    ],
    [
      { manifests: [{ digest: 'sha256:../../index.json', size: 1 }] },
      'invalid manifest: expected an image manifest or an image index',
    ],
    [{ config: { digest: `sha256:${'0'.repeat(64)}`, size: 2 ** 40 }, layers: [] }, 'exceeds'],
  ])('in the index %j are rejected', async (index, message) => {
    writeFileSync(`${directory}/index.json`, JSON.stringify(index));
    const imported = (await openStore()).importLayout(directory);
    await expect(imported).rejects.toMatchObject({
      code: 'ImagePull',
      message: expect.stringContaining(message),
    });
  });

  it('in the config have keys in any case', () => {
    expect(parseConfig(Buffer.from('{"Config":{"cmd":["a"]}}'))).toEqual({ Cmd: ['a'] });
  });

  it('in the config yield only named variables and an absolute working directory', () => {
    const config = { Env: ['A=b=c', 'EMPTY=', 'bare', '=x', 7], WorkingDir: '-P' };
    expect(parseConfig(Buffer.from(JSON.stringify({ config })))).toEqual({
      Env: ['A=b=c', 'EMPTY='],
      WorkingDir: '/-P',
    });
  });
});

describe('an image of layer format 1', () => {
  const oldLayer = '0123456789abcdef';

  /** Serves an image, and stores it as format 1 did: without a version or an index. */
  async function storeOldImage() {
    const layout = imageLayout('unused', [tar([text('file', 'new')])]);
    const manifest = JSON.parse(layout[1]!.bytes!.toString()).manifests[0].digest;
    const registry = { isUp: true, requests: [] as string[] };
    const server = createServer(({ url = '' }, response) => {
      registry.requests.push(url);
      const digestSuffix = url.replace(/\/1$/, `/${manifest}`).slice(-64);
      const blob = registry.isUp ? layout.find(({ path }) => String(path).endsWith(digestSuffix)) : undefined;
      response.writeHead(blob === undefined ? 404 : 200).end(blob?.bytes);
    });
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
    onTestFinished(() => void server.close());
    const name = `127.0.0.1:${(server.address() as AddressInfo).port}/app:1`;
    const id = await (await openStore()).pull(name);
    const path = `${directory}/images/images.json`;
    const [{ tags, digests, sizeBytes, layers }] = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify([{ id, tags, digests, sizeBytes, layers: [oldLayer] }]));
    const old = `${directory}/images/layers/${oldLayer}`;
    renameSync(`${directory}/images/layers/${layers[0]}`, old);
    rmSync(`${directory}/images/layers/${layers[0]}.json`);
    writeFileSync(`${old}/file`, 'old');
    registry.requests.length = 0;
    const store = await openStore();
    const read = async () => readFileSync(`${(await store.find(name))!.layers[0]}/file`, 'utf8');
    return { store, registry, name, id, manifest, old, read };
  }

  it('is pulled again by digest, and its old layers stay while a container uses them', async () => {
    const { store, registry, name, id, manifest, old, read } = await storeOldImage();
    expect(await store.pull(name, { never: true })).toBe(id);
    expect([await read(), registry.requests]).toEqual(['old', []]);
    expect(await store.pull(name)).toBe(id);
    expect(registry.requests[0]).toBe(`/v2/app/manifests/${manifest}`);
    expect(await read()).toBe('new');
    await store.removeRetiredLayers(new Set([id]));
    expect(readFileSync(`${old}/file`, 'utf8')).toBe('old');
    await store.removeRetiredLayers(new Set());
    expect([existsSync(old), await read()]).toEqual([false, 'new']);
  });

  it('stays usable after one failed attempt to pull it', async () => {
    const { store, registry, name, id, read } = await storeOldImage();
    registry.isUp = false;
    expect([await store.pull(name), await store.pull(name)]).toEqual([id, id]);
    expect(registry.requests).toHaveLength(1);
    await store.removeRetiredLayers(new Set());
    expect(await read()).toBe('old');
  });

  it('is removed with its old and new layers', async () => {
    const { store, name } = await storeOldImage();
    await store.pull(name);
    expect(layerFiles()).toHaveLength(3);
    await store.remove(name);
    expect(layerFiles()).toEqual([]);
  });
});
