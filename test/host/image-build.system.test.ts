import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { parseCommand, withBuiltLayout } from '../../src/host/images/image-build.ts';
import { ImageStore } from '../../src/kubelet/runtime/images/image-store.ts';
import { defaultPath } from '../../src/kubelet/runtime/images/manifest.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { bindCapability } from '../kubelet/runtime/awkward-images.ts';
import { tar } from '../kubelet/runtime/image-archive.ts';
import { isRoot, requires } from '../requirements.ts';

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-build-'));
  mkdirSync(join(directory, 'root/bin'), { recursive: true });
  writeFileSync(join(directory, 'root/bin/app'), '#!/bin/sh\n');
  chmodSync(join(directory, 'root/bin/app'), 0o755);
  symlinkSync('app', join(directory, 'root/bin/link'));
});
afterAll(() => rmSync(directory, { recursive: true }));

const config = { Entrypoint: ['/bin/app'], User: '12', StopSignal: 'SIGQUIT' };
const buildOf = (name: string) => ({
  directory: join(directory, 'root'),
  name,
  architecture: 'amd64',
  config,
});

it('builds an image from a directory that a node can import', requires('root'), async () => {
  const images = await ImageStore.open(createOsPlatform({ hostname: 'build' }), {
    directory: join(directory, 'images'),
    architecture: 'amd64',
    toolPath: process.env['PATH'] ?? '',
    isRoot,
  });
  await withBuiltLayout(buildOf('app:1'), async (layout) => {
    expect(await images.importLayout(layout)).toEqual(['docker.io/library/app:1']);
  });
  const image = must(await images.find('app:1'));
  expect(image.config).toEqual({ ...config, Env: [`PATH=${defaultPath}`] });
  const layer = must(image.layers[0]);
  expect(readFileSync(join(layer, 'bin/link'), 'utf8')).toBe('#!/bin/sh\n');
  expect(execFileSync('stat', ['-c', '%a %u', join(layer, 'bin/app')], { encoding: 'utf8' })).toBe('755 0\n');
});

it(
  'retains file capabilities and user attributes, but not attributes of the host',
  requires('root'),
  async () => {
    const root = join(directory, 'capable');
    mkdirSync(root);
    const xattrs = { 'security.capability': bindCapability, 'user.note': 'kept', 'trusted.host': 'dropped' };
    const options = ['--xattrs', '--xattrs-include=*'];
    execFileSync('tar', [...options, '-xf', '-', '-C', root], { input: tar([{ path: 'server', xattrs }]) });
    await withBuiltLayout({ ...buildOf('app:1'), directory: root }, async (layout) => {
      const blobs = readdirSync(join(layout, 'blobs/sha256')).map((name) =>
        readFileSync(join(layout, 'blobs/sha256', name)),
      );
      const layer = must(blobs.find((blob) => blob.includes('ustar')));
      const listing = execFileSync('tar', [...options, '-tvvf', '-'], { input: layer, encoding: 'utf8' });
      expect(listing.match(/(?<=x: \d+ ).*/g)?.toSorted()).toEqual(['security.capability', 'user.note']);
      expect(layer.includes(bindCapability)).toBe(true);
    });
  },
);

it('builds reproducibly and removes its temporary files', async () => {
  const seen: string[] = [];
  const layouts: string[] = [];
  for (let i = 0; i < 2; i++) {
    // Reading the file changes its access time, which must not affect the image.
    readFileSync(join(directory, 'root/bin/app'));
    await withBuiltLayout(buildOf('app:1'), async (layout) => {
      layouts.push(layout);
      seen.push(readFileSync(join(layout, 'index.json'), 'utf8'));
    });
  }
  expect(seen[0]).toBe(seen[1]);
  expect(layouts.filter((layout) => existsSync(layout))).toEqual([]);
  await expect(withBuiltLayout(buildOf('App'), async () => {})).rejects.toThrow('invalid image name "App"');
});

it('parses a command as words or as a JSON array', () => {
  expect(parseCommand('/bin/app  --port 80')).toEqual(['/bin/app', '--port', '80']);
  expect(parseCommand('["say", "two words"]')).toEqual(['say', 'two words']);
  expect(() => parseCommand('["say", 2]')).toThrow('not a JSON array of strings');
});
