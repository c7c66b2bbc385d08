/** The root file system that a container sees for awkward layers. containerd is the reference. */

import { execFileSync } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';

import { beforeAll, describe, expect, it, vi } from 'vitest';

import { ArchiveFile } from '../../../src/kubelet/runtime/images/archive-file.ts';
import { readTarEntries } from '../../../src/kubelet/runtime/images/tar-reader.ts';
import { areMet, requires } from '../../requirements.ts';
import { awkwardTrees, bindCapability, combineTrees } from './awkward-images.ts';
import { tar } from './image-archive.ts';
import {
  describeRuntimes,
  openImageRuntime,
  runtimeKinds,
  runtimeRequirements,
  shellLayer,
} from './image-runtimes.ts';
import type { RuntimeKind } from './image-runtimes.ts';

const kinds = runtimeKinds.filter((kind) => areMet(...runtimeRequirements[kind]));
const image = 'drydock.test/awkward:1';
/** The files of each runtime's container, by path. */
const views = new Map<RuntimeKind, Record<string, Record<string, unknown>>>();
const capabilities = new Map<RuntimeKind, string>();

beforeAll(async () => {
  await Promise.all(kinds.map(observe));
}, 180_000);

async function observe(kind: RuntimeKind): Promise<void> {
  const subject = await openImageRuntime(kind);
  try {
    const capableGrep = {
      path: 'bin/grep',
      bytes: readFileSync('/bin/busybox'),
      xattrs: { 'security.capability': bindCapability },
    };
    await subject.import(image, [shellLayer(), tar([capableGrep]), ...combineTrees().map(tar)]);
    const seconds = String(randomInt(1e6, 1e9));
    await subject.start(image, `exec sleep ${seconds}`);
    const pid = await vi.waitUntil(() => findProcess(`sleep\0${seconds}\0`), { timeout: 60_000 });
    views.set(kind, await listFiles(pid, kind === 'user-namespaces'));
    if (kind === 'user-namespaces') return;
    const security = { user: 101 };
    capabilities.set(kind, await subject.run(image, '/bin/grep CapEff /proc/self/status', { security }));
  } finally {
    await subject.close();
  }
}

function findProcess(commandLine: string): string | undefined {
  return readdirSync('/proc').find((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, 'utf8') === commandLine;
    } catch {
      return false;
    }
  });
}

/**
 * Packs the container's mounted root with the host's tar, because Node.js cannot read extended attributes.
 */
async function listFiles(pid: string, hasUserNamespace: boolean) {
  const enter = hasUserNamespace ? ['nsenter', `--target=${pid}`, '--user', '--preserve-credentials'] : [];
  const options = ['--sort=name', '--numeric-owner', '--format=posix', '--xattrs', '--xattrs-include=*'];
  const pack = ['tar', ...options, '-C', `/proc/${pid}/root`, '-cf', '-', ...Object.keys(awkwardTrees)];
  // containerd leaves a whiteout of a file that no layer has visible to readdir(3), where stat(2) then fails.
  const bytes = execFileSync('env', ['LC_ALL=C', ...enter, ...pack, '--ignore-failed-read'], {
    maxBuffer: 1 << 26,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const archive = new ArchiveFile(
    { read: async (from, length) => bytes.subarray(from, from + length) },
    bytes.length,
  );
  const files: Record<string, Record<string, unknown>> = {};
  for await (const { path, type, attributes, linkTarget, device, extents } of readTarEntries(archive)) {
    const { mode, uid, gid, mtime, xattrs } = attributes;
    const content =
      extents && bytes.subarray(extents[0]!.archiveOffset, extents[0]!.archiveOffset! + extents[0]!.length);
    files[path] = {
      type,
      mode: mode.toString(8),
      owner: `${uid}:${gid}`,
      xattrs: Object.fromEntries(xattrs.filter(([name]) => name !== 'security.selinux')),
      // containerd leaves a directory that the layer does not list with the time of unpacking.
      ...(type !== 'directory' && { mtime }),
      ...(linkTarget && { linkTarget }),
      ...(device && { device }),
      ...(content && {
        content:
          content.length < 100 ? content.toString() : createHash('sha256').update(content).digest('hex'),
      }),
    };
  }
  return files;
}

function filesOf(kind: RuntimeKind, tree: string) {
  const entries = Object.entries(views.get(kind)!).filter(([path]) => path.startsWith(`${tree}/`));
  return Object.fromEntries(entries.map(([path, file]) => [path.slice(tree.length + 1), file]));
}

describe.each(Object.keys(awkwardTrees))(
  '%s',
  requires('containerd', 'busybox', 'user-namespaces'),
  (tree) => {
    it('look the same as under containerd', () => {
      expect(Object.keys(filesOf('containerd', tree)).length).toBeGreaterThan(1);
      expect(filesOf('namespaces', tree)).toEqual(filesOf('containerd', tree));
    });

    it('differ without root only in owners and devices', () => {
      const expected = Object.entries(filesOf('containerd', tree))
        .filter(([, file]) => file.device === undefined)
        .map(([path, file]) => [path, { ...file, owner: '0:0' }]);
      expect(filesOf('user-namespaces', tree)).toEqual(Object.fromEntries(expected));
    });
  },
);

describeRuntimes('under %s', (kind) => {
  it('an opaque directory hides all of its lower descendants', () => {
    expect(Object.keys(filesOf(kind, 'opaque-directories/app'))).toEqual([
      '',
      'lib/',
      'lib/above',
      'lib/deep/',
      'lib/new.js',
    ]);
  });

  it('a directory that a layer does not list retains its lower attributes', () => {
    expect(filesOf(kind, 'implicit-parents')).toMatchObject({
      'tmp/': { mode: '1777' },
      'home/app/': {
        mode: '750',
        owner: kind === 'user-namespaces' ? '0:0' : '101:102',
        xattrs: { 'user.note': 'inherited' },
      },
    });
  });

  it('a directory named dev retains its files', () => {
    expect(filesOf(kind, 'special-files')['app/config/dev/settings.yaml']).toMatchObject({ content: 'x' });
  });

  it("an image cannot set overlay's attributes", () => {
    const files = filesOf(kind, 'extended-attributes');
    expect(Object.keys(files)).toContain('overlay/kept');
    expect(files['capable'].xattrs).toEqual({ 'security.capability': bindCapability.toString('latin1') });
  });

  if (kind !== 'user-namespaces')
    it('a file capability takes effect for a non-root user', () => {
      expect(capabilities.get(kind)).toBe('CapEff:\t0000000000000400\n');
    });
});
