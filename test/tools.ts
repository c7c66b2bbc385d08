/** Locates the external programs and data that some tests use. */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

/** The directory that the scripts in .ci/ install programs into. */
export const toolCache = resolve(import.meta.dirname, '../.cache/tools');

/** The root directory in which .ci/fetch-slurm unpacks Slurm and MariaDB. */
export const slurmRoot = join(toolCache, 'slurm');

/**
 * Recorded Kubernetes responses and published traces, which are not part of the repository. Without the variable,
 * this path does not exist, so the tests that need the data are skipped.
 */
export const referenceData = resolve(process.env['DRYDOCK_REFERENCE_DATA'] || '/nonexistent');

/** The released commits, oldest first. */
export const releaseCommits = readFileSync(resolve(import.meta.dirname, '../.ci/released-commits'), 'utf8')
  .trim()
  .split('\n');

/** The commit of the last release. */
export const lastReleaseCommit = releaseCommits.at(-1)!;

/** The directory in the tool cache that .ci/build-release builds the last release into. */
export const releaseDirectory = `release-${lastReleaseCommit}`;

/** Returns the path of a program in the tool cache. Use it when a test depends on the exact version. */
export function findCachedTool(name: string): string | undefined {
  const path = join(toolCache, name);
  return existsSync(path) ? path : undefined;
}

/** Returns the path of a program on the PATH. */
export function findOnPath(name: string): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return directories.map((directory) => join(directory, name)).find((path) => existsSync(path));
}

/**
 * Returns the path of a program from its variable (such as $ETCD), the tool cache or the PATH, in that order. The PATH
 * may have an old kubectl, which can drop the first messages of an exec.
 */
export function findTool(name: 'etcd' | 'etcdctl' | 'etcdutl' | 'kubectl' | 'helm'): string | undefined {
  return process.env[name.toUpperCase()] ?? findCachedTool(name) ?? findOnPath(name);
}

/** Returns the path of Chromium from $CHROMIUM or the PATH. */
export function findChromium(): string | undefined {
  return process.env['CHROMIUM'] ?? findOnPath('chromium') ?? findOnPath('chromium-browser');
}
