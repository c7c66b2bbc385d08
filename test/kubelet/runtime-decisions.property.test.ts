import { posix } from 'node:path';

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { pathNames } from '../../src/base/paths.ts';
import { resolvePath } from '../../src/kubelet/runtime/images/file-tree.ts';
import { parseReference } from '../../src/kubelet/runtime/images/reference.ts';
import { boundingSet, ociCapabilities } from '../../src/kubelet/runtime/isolation/capabilities.ts';
import { findMountOf } from '../../src/kubelet/runtime/isolation/mount-table.ts';
import { formatLogEntry, LineSplitter, parseLogEntry } from '../../src/kubelet/runtime/log-format.ts';
import { buildBundleConfig } from '../../src/kubelet/runtime/oci/bundle-config.ts';
import { compareRuntimeVersions } from '../../src/kubelet/runtime/oci/oci-versions.ts';

const paths = (...names) =>
  fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 4 }).map((list) => list.join('/'));

it("resolves a layer's paths and links as a process in its root would", async () => {
  await fc.assert(
    fc.property(paths('', '.', '..', 'a', 'b'), paths('.', '..', 'b'), (linkTarget, rest) => {
      const directory = (name, child) => ({ type: 'directory', children: new Map([[name, child]]) });
      const root = directory('a', directory('link', { type: 'symlink', linkTarget }));
      const { names } = resolvePath(root, ['a', 'link', ...rest.split('/')]);
      expect(`/${names.join('/')}`).toBe(posix.resolve('/a', linkTarget, rest));
      expect(`/${pathNames(linkTarget).join('/')}`).toBe(posix.resolve('/', linkTarget));
    }),
  );
});

it('finds the latest mount above a path, which hides the earlier ones', async () => {
  await fc.assert(
    fc.property(fc.array(paths('a', 'ab')), (points) => {
      const table = [{ id: '0', parentId: '0', path: '/' }];
      const visibleAt = (path) =>
        table.findLast((mount) => !posix.relative(mount.path, path).startsWith('..'));
      for (const point of points)
        table.push({ id: `${table.length}`, parentId: visibleAt(`/${point}`).id, path: `/${point}` });
      expect(table.map(({ path }) => findMountOf(table, path).id)).toEqual(
        table.map(({ path }) => visibleAt(path).id),
      );
    }),
  );
});

it("adds and drops capabilities in containerd's order, within those of the host", async () => {
  const numbers = { CHOWN: 0, NET_ADMIN: 12, NET_RAW: 13, BPF: 39 };
  const all = Object.keys(numbers);
  const lists = fc.subarray(['ALL', ...all]);
  await fc.assert(
    fc.property(lists, lists, fc.subarray(all), fc.boolean(), (added, dropped, host, privileged) => {
      const granted = new Set(added.includes('ALL') ? all : ['CHOWN', 'NET_RAW']);
      if (dropped.includes('ALL')) granted.clear();
      for (const name of added) granted.add(name);
      for (const name of dropped) granted.delete(name);
      const expected = host.filter((name) => privileged || granted.has(name));
      const mask = host.reduce((sum, name) => sum + 2n ** BigInt(numbers[name]), 0n);
      const security = {
        privileged,
        addCapabilities: added,
        dropCapabilities: dropped.map((name) => name.toLowerCase()),
      };
      expect(ociCapabilities(security, mask)).toEqual(expected.map((name) => `CAP_${name}`));
      expect(boundingSet(security, mask)).toBe(
        ['-all', ...expected.map((name) => `+cap_${numbers[name]}`)].join(),
      );
    }),
  );
});

it("logs a container's output unchanged, however it is split", async () => {
  const chunks = fc.array(fc.array(fc.constantFrom(10, 13, 32, 70, 255)));
  await fc.assert(
    fc.property(chunks, fc.integer({ min: 1, max: 5 }), (output, bytesMax) => {
      const splitter = new LineSplitter(bytesMax);
      const entries = output
        .flatMap((chunk) => splitter.push(Uint8Array.from(chunk)))
        .map((piece) =>
          parseLogEntry(formatLogEntry({ ...piece, timeMillis: 0, stream: 'stdout' }).slice(0, -1)),
        );
      const read = entries.flatMap(({ content, partial }) => [...content, ...(partial ? [] : [10])]);
      expect([...read, ...(splitter.finish() ?? [])]).toEqual(output.flat());
      expect(entries.filter(({ content }) => content.length > bytesMax || content.includes(10))).toEqual([]);
    }),
  );
});

it('splits the name of an image into the parts that it was written with', async () => {
  const registries = fc.constantFrom('', 'localhost', 'r:5000', 'r.example', '[fd00::1]:5000');
  const digests = fc.constantFrom('', `sha256:${'a'.repeat(64)}`);
  await fc.assert(
    fc.property(
      registries,
      paths('a', 'b--c', 'd__e'),
      fc.constantFrom('', '5000', 'V1.2'),
      digests,
      (registry, path, tag, digest) => {
        const parsed = parseReference(
          `${registry && `${registry}/`}${path}${tag && `:${tag}`}${digest && `@${digest}`}`,
        );
        expect(parsed).toMatchObject({
          registry: registry || 'docker.io',
          repository: registry || path.includes('/') ? path : `library/${path}`,
          version: digest || tag || 'latest',
        });
        expect(parseReference(parsed.name)).toEqual(parsed);
      },
    ),
  );
});

it('orders the versions of OCI runtimes by number, with a release after its candidates', async () => {
  const ascending = ['1.2.9', '1.2.10', '1.10.0', '2.0'].flatMap((release) =>
    ['-rc.2', '~rc10', '+ds1'].map((suffix) => release + suffix),
  );
  await fc.assert(
    fc.property(fc.shuffledSubarray(ascending), (versions) => {
      expect(versions.toSorted(compareRuntimeVersions)).toEqual(
        ascending.filter((each) => versions.includes(each)),
      );
    }),
  );
});

it('gives an OCI container only the access to its host that it requests', async () => {
  const features = 'privileged unmasked pid ipc network users unified'.split(' ');
  const requests = fc.record(Object.fromEntries(features.map((name) => [name, fc.boolean()])));
  const mounts = fc.record({
    containerPath: fc.constantFrom('/data', '/dev', '/dev/shm', '/sys/fs/cgroup'),
    hostPath: fc.constant('/volume'),
    readOnly: fc.boolean(),
    flags: fc.subarray(['nosuid', 'nodev']),
    propagation: fc.constantFrom(undefined, 'HostToContainer', 'Bidirectional'),
  });
  const lists = fc.uniqueArray(mounts, { selector: ({ containerPath }) => containerPath, maxLength: 3 });
  await fc.assert(
    fc.property(requests, lists, (has, list) => {
      const volumes = list.toSorted((a, b) => a.containerPath.length - b.containerPath.length);
      const spec = {
        base: { capabilityMask: 2n ** 41n - 1n, hasMessageQueues: true },
        isPrivileged: has.privileged,
        shares: { pid: has.pid, ipc: has.ipc },
        networkPath: has.network ? undefined : '/pod/net',
        pod: { shmDirectory: '/pod/shm', users: has.users ? { firstHostId: 65_536 } : undefined },
        cgroup: { isUnified: has.unified },
        privileges: {},
        environment: {},
        volumes,
      };
      const security = { privileged: has.privileged, hasUnmaskedProc: has.unmasked };
      const { linux, mounts: table } = buildBundleConfig({ spec, security, devices: [], granted: [] });
      const shares = (name) => !linux.namespaces.some(({ type }) => type === name);
      expect(['mount', 'pid', 'ipc', 'network', 'user'].map(shares)).toEqual([
        false,
        has.pid,
        has.ipc,
        has.network,
        !has.users,
      ]);
      expect(linux.resources.devices.some(({ allow }) => allow)).toBe(has.privileged);
      expect(linux.maskedPaths?.includes('/proc/kcore') ?? false).toBe(!has.privileged && !has.unmasked);
      for (const [i, { destination, source, options }] of table.entries()) {
        const hiding = table
          .slice(i + 1)
          .filter((later) => `${destination}/`.startsWith(`${later.destination}/`));
        expect(hiding).toEqual([]);
        const isWritable = !options.includes('ro') && !options.includes('rro');
        expect(['sysfs', 'cgroup', '/sys'].includes(source) && isWritable && !has.privileged).toBe(false);
        expect(source === '/dev/shm' && !has.ipc).toBe(false);
      }
      for (const { containerPath, readOnly, flags, propagation } of volumes) {
        const { options } = table.find(({ destination }) => destination === containerPath);
        expect(options).toEqual(expect.arrayContaining(flags));
        expect(options.includes('ro')).toBe(readOnly);
        expect(options.includes('rshared') && linux.rootfsPropagation === 'rshared').toBe(
          propagation === 'Bidirectional',
        );
      }
    }),
  );
});
