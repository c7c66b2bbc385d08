import { spawnSync } from 'node:child_process';
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';

import { scriptPath } from '../../../src/host/program.ts';
import type { DigestQuery } from '../../manifests/read-files.ts';

/**
 * Returns the images of a query that are on this machine, each with its digest, as JSON. The threads of a sweep reuse the
 * result of the main one. Paths are relative to `directory`. @throws Error if an archive is invalid
 */
export function readDigests(query: DigestQuery, directory: string): string {
  const argument = JSON.stringify(query);
  const key = `drydock/digests ${directory} ${argument}`;
  const shared = isMainThread ? undefined : (getEnvironmentData(key) as string | undefined);
  if (shared !== undefined) return shared;
  const options = { cwd: directory, encoding: 'utf8' } as const;
  const { status, stdout, stderr, error } = spawnSync(
    process.execPath,
    [scriptPath('image-digests'), argument],
    options,
  );
  if (status !== 0) throw new Error(error?.message ?? stderr);
  setEnvironmentData(key, stdout);
  return stdout;
}
