import { execFileSync } from 'node:child_process';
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
import { gzipSync } from 'node:zlib';

import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';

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
    const property = fc.asyncProperty(fc.array(entry, { maxLength: 6 }), async (files) => {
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

describe('values of an image', () => {
  it.each([
    [{ config: { digest: `sha256:${'0'.repeat(64)}`, size: 1 }, layers: [] }, 'is not an image index'],
    [
      { manifests: [{ digest: `sha256:${'0'.repeat(64)}`, size: 1, annotations: null }] },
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
