import { join } from 'node:path';

import { ClusterDump, type DumpItem } from '../../../sim/cluster/dumps/cluster-dump.ts';
import { withKinds } from '../../../sim/cluster/dumps/items.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { isDirectory, manifestsBelow } from '../../../src/host/files/manifest-directory.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { readPipedBytes } from './input/bytes.ts';
import { readObjects } from './input/documents.ts';
import { isPipe } from './input/pipes.ts';
import { sampleLines } from './input/text.ts';
import { nodesMax } from './objects.ts';

/**
 * Reads the output of `kubectl get -o json` or `-o yaml` from files and pipes, which may be compressed, and directories.
 * @throws UserError with exit code 2 if a file or an object is invalid
 */
export function readClusterDump(...paths: readonly string[]): ClusterDump {
  try {
    return read(paths, () => true, paths.filter(isPipe));
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    throw new UserError(error.message.replace('the trace', 'the dump'), { exitCode: 2, cause: error });
  }
}

/** Like `readClusterDump`, but the caller accounts for invalid objects other than nodes. @throws UserError */
export function readTraceDump(path: string): ClusterDump {
  return read([path], (kind) => kind === 'Node');
}

export function dumpFiles(path: string): readonly string[] {
  return isDirectory(path) ? manifestsBelow(path).map((name) => join(path, name)) : [path];
}

function read(
  paths: readonly string[],
  mustBeValid: (kind: string) => boolean,
  pipes: readonly string[] = [],
): ClusterDump {
  const unrelated = new Set<string>();
  function* items(): Generator<DumpItem> {
    for (const file of paths.flatMap(dumpFiles)) {
      const prefix = paths.join() === file ? 'line ' : `${file}:`;
      try {
        const bytes = pipes.includes(file) ? readPipedBytes(file) : undefined;
        for (const { value, line } of withKinds(readObjects(file, bytes))) {
          const { kind, object } = mapOf(value);
          if (kind || object || paths.includes(file)) yield { value, origin: `${prefix}${line}` };
          else unrelated.add(file);
        }
      } catch (error) {
        if (!(error instanceof UserError) || paths.includes(file) || !hasCustomResources(file)) throw error;
        unrelated.add(file);
      }
    }
  }
  const dump = new ClusterDump(items());
  if (unrelated.size > 0)
    dump.notices.push(
      `ignored malformed custom resources or values without a kind in ${unrelated.size} of the files, such as ${[...unrelated][0]}`,
    );
  if (isDefaultClusterInfo(dump))
    dump.notices.push(
      'the dump may lack most pods, because kubectl cluster-info dump covers only kube-system and the current namespace: run it with --all-namespaces',
    );
  const invalid = dump.invalid.find(({ kind }) => mustBeValid(kind));
  if (invalid !== undefined)
    throw new UserError(
      `cannot use the ${invalid.kind.toLowerCase() || 'value at'} ${invalid.origin} of ${paths.join(', ')}: ${invalid.message}`,
    );
  if (dump.nodes.length > nodesMax)
    throw new UserError(`${paths.join(', ')} has more than ${nodesMax} nodes`);
  return dump;
}

function isDefaultClusterInfo({ kinds, pods }: ClusterDump): boolean {
  const namespaces = new Set(['kube-system', ...pods.map(({ metadata }) => metadata.namespace)]);
  return (
    kinds.has('Event') &&
    kinds.has('ReplicationController') &&
    !kinds.has('Namespace') &&
    namespaces.size <= 2
  );
}

/** Support bundles redact text in a way that can break the YAML of objects that scheduling does not need. */
function hasCustomResources(file: string): boolean {
  const group = /apiVersion"?: *"?([\w.-]+)/.exec(sampleLines(file).join('\n'))?.[1] ?? '';
  return group.includes('.') && !group.endsWith('.k8s.io');
}
