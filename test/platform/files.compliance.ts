import { describe, expect, it } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import type { Disk } from '../../src/platform/disk.ts';
import type { DiskWorld } from './worlds.ts';

async function writeFile(disk: Disk, path: string, text: string): Promise<void> {
  const file = await disk.open(path, 'create', 0o640);
  await file.write(0, encodeUtf8(text));
  await file.close();
}

async function readFile(disk: Disk, path: string): Promise<string> {
  const file = await disk.open(path, 'read');
  const text = decodeUtf8(await file.read(0, await file.size()));
  await file.close();
  return text;
}

/** The contract of every Files implementation. */
export function filesCompliance(name: string, make: () => Promise<DiskWorld>): void {
  describe(`files: ${name}`, () => {
    const inWorld = async (work: (world: DiskWorld) => Promise<void>): Promise<void> => {
      const world = await make();
      try {
        await world.run(() => work(world));
      } finally {
        await world.close();
      }
    };

    it('notifies a watcher of new and removed entries', () =>
      inWorld(async ({ disk, files, directory }) => {
        const path = `${directory}/d`;
        expect(files.watch(path, () => {})).toBeUndefined();
        for (const change of [() => disk.makeDirectory(path), () => files.removeDirectory(path)]) {
          let stop;
          await Promise.all([new Promise((resolve) => (stop = files.watch(directory, resolve))), change()]);
          stop();
        }
      }));

    it('returns the type and mode of a path', () =>
      inWorld(async ({ disk, files, directory }) => {
        await writeFile(disk, `${directory}/f`, 'x');
        expect(await files.describe(`${directory}/f`)).toMatchObject({ type: 'file', mode: 0o640 });
        expect(await files.describe(directory)).toMatchObject({ type: 'directory', mode: 0o700 });
        expect(await files.describe(`${directory}/none`)).toBeUndefined();
      }));

    it('pins a file, but never through a symbolic link', () =>
      inWorld(async ({ disk, files, directory }) => {
        const root = await files.resolve(directory);
        await disk.makeDirectory(`${root}/a/b`);
        await files.makeLink(`${root}/link`, 'a');
        const open = (path: string) =>
          files.withPinned(`${root}/${path}`, (file) => file.setAccess({ mode: 0o777 }));
        await expect(open('link/b')).rejects.toMatchObject({ code: 'ENOENT' });
        await open('link');
        await open('a/b');
        expect(await files.describe(`${root}/a`)).toMatchObject({ mode: 0o700 });
        expect(await files.describe(`${root}/a/b`)).toMatchObject({ mode: 0o777 });
      }));

    it('atomically replaces a link to a directory', () =>
      inWorld(async ({ disk, files, directory }) => {
        for (const each of ['one', 'two']) {
          await disk.makeDirectory(`${directory}/${each}`);
          await writeFile(disk, `${directory}/${each}/f`, each);
        }
        await files.makeLink(`${directory}/data`, 'one');
        await files.makeLink(`${directory}/f`, 'data/f');
        expect(await readFile(disk, `${directory}/f`)).toBe('one');
        expect(await files.resolve(`${directory}/f`)).toMatch(/\/one\/f$/);
        await expect(files.makeLink(`${directory}/data`, 'two')).rejects.toMatchObject({ code: 'EEXIST' });
        await files.makeLink(`${directory}/next`, 'two');
        await disk.rename(`${directory}/next`, `${directory}/data`);
        expect(await readFile(disk, `${directory}/f`)).toBe('two');
        expect(await files.describe(`${directory}/data`, 'shown')).toMatchObject({ type: 'link' });
        expect(await files.describe(`${directory}/data`)).toMatchObject({ type: 'directory' });
        await disk.remove(`${directory}/data`);
        expect(await disk.list(directory)).toEqual(['f', 'one', 'two']);
        expect(await files.describe(`${directory}/f`)).toBeUndefined();
        await expect(files.resolve(`${directory}/f`)).rejects.toMatchObject({ code: 'ENOENT' });
      }));

    it('removes a link without removing its target', () =>
      inWorld(async ({ disk, files, directory }) => {
        await disk.makeDirectory(`${directory}/kept`);
        await writeFile(disk, `${directory}/kept/f`, 'x');
        await disk.makeDirectory(`${directory}/gone`);
        await files.makeLink(`${directory}/gone/link`, `${directory}/kept`);
        await disk.removeTree(`${directory}/gone`);
        expect(await disk.list(`${directory}/kept`)).toEqual(['f']);
      }));

    it('removes a directory only if it is empty', () =>
      inWorld(async ({ disk, files, directory }) => {
        await disk.makeDirectory(`${directory}/d/e`);
        await expect(files.removeDirectory(`${directory}/d`)).rejects.toMatchObject({ name: 'DiskError' });
        await files.removeDirectory(`${directory}/d/e`);
        await files.removeDirectory(`${directory}/d`);
        expect(await disk.list(directory)).toEqual([]);
      }));

    it('changes modes, but not through links', () =>
      inWorld(async ({ disk, files, directory }) => {
        await writeFile(disk, `${directory}/f`, 'x');
        await files.makeLink(`${directory}/link`, 'f');
        await files.setAccess(`${directory}/link`, { mode: 0o777 });
        expect(await files.describe(`${directory}/f`)).toMatchObject({ mode: 0o640 });
        const { group } = (await files.describe(`${directory}/f`))!;
        await files.setAccess(`${directory}/f`, { mode: 0o2755, group });
        expect(await files.describe(`${directory}/f`)).toMatchObject({ mode: 0o2755, group });
      }));

    it('reports directory usage and file system space', () =>
      inWorld(async ({ disk, files, directory }) => {
        await disk.makeDirectory(`${directory}/d`);
        const before = await files.usage(directory);
        expect(before.files).toBe(2);
        await writeFile(disk, `${directory}/d/f`, 'x'.repeat(100_000));
        await files.makeLink(`${directory}/d/again`, 'f');
        const after = await files.usage(directory);
        expect(after.files).toBe(4);
        expect(after.bytes - before.bytes).toBeGreaterThanOrEqual(100_000);
        expect(after.bytes - before.bytes).toBeLessThan(150_000);
        const room = await files.space(directory);
        expect(room.totalBytes).toBeGreaterThan(room.freeBytes);
        expect(room.totalFiles).toBeGreaterThanOrEqual(room.freeFiles);
      }));
  });
}
