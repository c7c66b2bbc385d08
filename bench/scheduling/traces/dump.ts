import { join } from 'node:path';

import type { ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { readDumpFiles } from '../../../sim/manifests/dumps/dump-files.ts';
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
  const dump = readDumpFiles(
    paths.flatMap(dumpFiles).map((name) => ({
      name,
      linePrefix: paths.join() === name ? 'line ' : `${name}:`,
      isNamed: paths.includes(name),
      values: () => readObjects(name, pipes.includes(name) ? readPipedBytes(name) : undefined),
      head: () => sampleLines(name).join('\n'),
    })),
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
