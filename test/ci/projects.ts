/** A test file's name or directory selects its project in vitest.config.ts. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

export type Project = 'unit' | 'slow' | 'system';

export const root = join(import.meta.dirname, '../..');

export const systemDirectories = [
  'test/e2e',
  'test/etcd/differential',
  'test/kubelet/runtime',
  'test/kubernetes',
  'test/monitoring',
  'test/multi-host',
  'test/package',
  'test/sim/live',
  'test/upgrade',
];

export function projectOf(file: string): Project {
  if (file.endsWith('.slow.test.ts')) return 'slow';
  if (file.endsWith('.system.test.ts')) return 'system';
  return systemDirectories.some((directory) => file.startsWith(`${directory}/`)) ? 'system' : 'unit';
}

/** Returns the test files of the given projects, as paths from the repository's root. */
export function listTestFiles(...projects: readonly Project[]): string[] {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((file) => file.endsWith('.test.ts') && projects.includes(projectOf(file)))
    .toSorted();
}
