import { mapOf } from '../../../src/api/formats/json.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { ClusterDump, type DumpItem } from './cluster-dump.ts';
import type { Located } from './documents.ts';
import { withKinds } from './items.ts';

/** One file of a dump. The bench streams it from disk, and a scenario has its text. */
export interface DumpFile {
  readonly name: string;
  /** What precedes a line number in messages. */
  readonly linePrefix: string;
  /** False if the file was found in a directory, where it may be unrelated to the dump. */
  readonly isNamed: boolean;
  /** @throws UserError if the syntax is invalid */
  values(): Iterable<Located>;
  /** Returns at least the start of the text. */
  head(): string;
}

/** @throws UserError if a file is malformed */
export function readDumpFiles(files: readonly DumpFile[], { isWhole = false } = {}): ClusterDump {
  const unrelated = new Set<string>();
  function* items(): Generator<DumpItem> {
    for (const file of files) {
      try {
        for (const { value, line } of withKinds(file.values())) {
          const { kind, object } = mapOf(value);
          if (kind || object || file.isNamed) yield { value, origin: `${file.linePrefix}${line}` };
          else unrelated.add(file.name);
        }
      } catch (error) {
        if (!(error instanceof UserError) || file.isNamed || !hasCustomResources(file)) throw error;
        unrelated.add(file.name);
      }
    }
  }
  const dump = new ClusterDump(items(), { isWhole });
  if (unrelated.size > 0)
    dump.notices.push(
      `ignored malformed custom resources or values without a kind in ${unrelated.size} of the files, such as ${[...unrelated][0]}`,
    );
  if (isDefaultClusterInfo(dump))
    dump.notices.push(
      'the dump may lack most pods, because kubectl cluster-info dump covers only kube-system and the current namespace: run it with --all-namespaces',
    );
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
function hasCustomResources(file: DumpFile): boolean {
  const group = /apiVersion"?: *"?([\w.-]+)/.exec(file.head())?.[1] ?? '';
  return group.includes('.') && !group.endsWith('.k8s.io');
}
