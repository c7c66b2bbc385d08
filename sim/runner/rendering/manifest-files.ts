import { resolve } from 'node:path';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

import { confine } from '../../../src/host/files/confined-file.ts';
import { isDirectory, manifestsBelow } from '../../../src/host/files/manifest-directory.ts';
import { readKeyOf, type ReadFile } from '../../manifests/read-files.ts';
import type { Rendering } from '../../manifests/rendering.ts';
import { readDigests } from '../image-digests/read-digests.ts';
import { readManifestText } from './manifest-text.ts';
import { needsRendering, render, toolFor } from './render-manifests.ts';
import { renderingSecondsMax, withTimeLimit } from './repository/limits.ts';
import type { HostOptions } from './repository/workspace.ts';
import { recordCredentials } from '../output-guard.ts';

/**
 * Returns a function that reads the manifests of a scenario in `directory`. With `sharesRenderings`, later readers
 * and threads reuse what this one renders, so that all runs of a test get the same objects.
 */
export function fileReader(
  directory: string,
  { sharesRenderings = false, ...host }: HostOptions & { readonly sharesRenderings?: boolean } = {},
): ReadFile {
  const renderings = new Map<string, Rendering>();
  const read: ReadFile = (name, options = {}) => {
    const path = resolve(directory, name);
    if (options.digests !== undefined) return readDigests(options.digests, path);
    if (options.follows === true) confine(path);
    const tool = toolFor(path);
    if (
      tool !== 'helm' &&
      (options.values ?? options.set ?? options.release ?? options.upgrade) !== undefined
    )
      throw new Error(
        `${name} is not a chart, because it has no Chart.yaml; remove values, set, release and upgrade`,
      );
    if (tool !== undefined || (options.follows === true && needsRendering(path))) {
      const key = `drydock/rendering ${directory} ${readKeyOf(name, options)}`;
      const shared = sharesRenderings ? undefined : (getEnvironmentData(key) as Rendering | undefined);
      const rendering =
        renderings.get(key) ??
        shared ??
        withTimeLimit(`rendering ${name}`, renderingSecondsMax, () => render(name, directory, options, host));
      renderings.set(key, rendering);
      if (sharesRenderings) setEnvironmentData(key, rendering);
      return rendering;
    }
    if (isDirectory(path)) return listManifests(path, options.follows === true);
    const text = readManifestText(path);
    if (text !== undefined) return text;
    throw new Error(`cannot read ${name}: it does not exist; paths are relative to the scenario's directory`);
  };
  return (name, options) => {
    // The errors of Helm may quote an assignment.
    if (options?.set !== undefined) recordCredentials({ scenario: { objects: [{ set: options.set }] } });
    const content = read(name, options);
    recordCredentials({ files: [content] });
    return content;
  };
}

function listManifests(root: string, isConfined: boolean): readonly string[] {
  const names = manifestsBelow(root, (path, prefix) => {
    if (isConfined) confine(resolve(root, prefix));
    // A base and its overlays define the same objects, so the user has to choose.
    if (toolFor(path) !== undefined)
      throw new Error(
        `cannot read ${root}: ${prefix} in it is a chart or a kustomization; name the directory of each one that you deploy`,
      );
  });
  if (isConfined) for (const name of names) confine(resolve(root, name));
  return names;
}
