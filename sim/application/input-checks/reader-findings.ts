/** Turns the report of the readers into findings. They belong to no group, because their objects are not applied. */

import { entryOf, type CauseName } from '../../cluster/causes/table.ts';
import type { Culprit } from '../../cluster/service-report.ts';
import { releaseKeyOf } from '../../manifests/manifest.ts';
import type {
  ObjectName,
  ReaderFinding,
  ReaderReport,
  ReleaseReference,
} from '../../manifests/reader-report.ts';
import { culpritLabel, findingId, type Finding } from '../findings/finding.ts';
import { isMisspelling } from '../guesses/similar-names.ts';

export type StaticEntry = Omit<ReaderFinding, 'cause' | 'namespace'> &
  Culprit & { readonly cause: CauseName };

const messagesShownMax = 5;

/** `old` is the report of the version that is upgraded. */
export function readerFindings(
  current: ReaderReport,
  old: ReaderReport | undefined,
  isComplete: boolean,
): readonly Finding[] {
  const missing = current.references
    .filter((one) => !has(current.defined, one))
    .map((one) =>
      missingEntry(one, (old && regressionOf(one, current, old)) ?? misspellingOf(one, current), isComplete),
    );
  return staticFindings([...current.findings, ...missing]);
}

export function staticFindings(all: readonly StaticEntry[]): readonly Finding[] {
  const byId = Map.groupBy(all, (one) => findingId(one.cause, one));
  return [...byId].map(([id, entries]) => {
    const { cause, kind, namespace, name, location, remedy } =
      entries.find((one) => one.severity === undefined) ?? entries[0]!;
    const [, file, line] = /^(.+):(\d+)$/s.exec(location) ?? [];
    const messages = [...new Set(entries.map(({ message }) => message))];
    const more = messages.splice(messagesShownMax).length;
    return {
      id,
      cause,
      severity: entries.every((one) => one.severity === 'warning') ? 'warning' : entryOf(cause).severity,
      basis: 'static',
      message: `${messages.join('; ')}${more > 0 ? `; and ${more} more` : ''}`,
      culprit: { kind, ...(namespace !== undefined && { namespace }), name },
      ...(file !== undefined && { file, line: Number(line) }),
      objects: [culpritLabel({ kind, namespace, name })],
      services: [],
      details: {},
      outageMillis: 0,
      failedRequests: 0,
      remedy: { text: remedy, isVerified: false },
    };
  });
}

function has(objects: readonly ObjectName[], { kind, namespace, name }: ObjectName): boolean {
  return objects.some(
    (one) =>
      one.kind === kind && one.name === name && (one.namespace ?? namespace) === (namespace ?? one.namespace),
  );
}

/** Returns evidence that the change has deleted the object, or has redirected a reference that resolved. */
function regressionOf(
  reference: ReleaseReference,
  current: ReaderReport,
  old: ReaderReport,
): string | undefined {
  if (has(old.defined, reference)) return 'the old version had it';
  // The old version already relied on this object of the cluster.
  if (has(old.references, reference)) return undefined;
  const siblingsIn = ({ references }: ReaderReport) =>
    references.filter(
      ({ from, kind }) => kind === reference.kind && releaseKeyOf(from) === releaseKeyOf(reference.from),
    );
  const replaced = siblingsIn(old).find((one) => has(old.defined, one) && !has(siblingsIn(current), one));
  return replaced && `the old version referred to ${labelOf(replaced)}`;
}

function misspellingOf({ from, ...wanted }: ReleaseReference, report: ReaderReport): string | undefined {
  const named = [from, ...report.references.filter((one) => releaseKeyOf(one.from) === releaseKeyOf(from))];
  // Other controllers copy Secrets and ConfigMaps between namespaces.
  const isNear = (one: ObjectName): boolean =>
    one.name === wanted.name
      ? !['Secret', 'ConfigMap'].includes(one.kind)
      : has([one], { ...wanted, name: one.name }) && isMisspelling(one.name, wanted.name);
  const meant = report.defined.find((one) => one.kind === wanted.kind && isNear(one) && !has(named, one));
  return meant && `${labelOf(meant)} is similar`;
}

function missingEntry(
  reference: ReleaseReference,
  evidence: string | undefined,
  isComplete: boolean,
): StaticEntry {
  const { from } = reference;
  const message = `${from.kind} ${from.name} needs ${labelOf(reference)}, which the input does not have`;
  if (evidence === undefined && !isComplete)
    return {
      ...from,
      cause: 'assumed-object',
      message,
      remedy: 'check that something else creates each object; with --complete, a missing one is an error',
    };
  return {
    ...from,
    cause: 'missing-reference',
    message: evidence === undefined ? message : `${message}; ${evidence}`,
    remedy: `correct the name, or add ${labelOf(reference)} to the input`,
  };
}

function labelOf({ kind, namespace, name }: ObjectName): string {
  return culpritLabel({ kind, name, ...(namespace !== undefined && { namespace }) });
}
