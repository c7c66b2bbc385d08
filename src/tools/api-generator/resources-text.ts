import { columnsOf } from './columns.ts';
import type { Source, SourceColumn } from './source.ts';

/** Kinds for which the input lists field selector labels that kube-apiserver does not actually support. */
const unknownFields: ReadonlySet<string> = new Set(['apps/v1/ReplicaSet']);

/**
 * Renders the resources of a default kube-apiserver as one block each, in discovery order:
 *
 *   v1 pods pod Pod namespaced /registry/pods
 *     verbs create,delete,…
 *     short po
 *     categories all
 *     sub eviction policy/v1 Eviction create
 *     column 1 string Restarts
 *     field spec.nodeName
 *
 * The first line has the group version, plural, singular, kind, scope and key prefix (- if it is not stored).
 */
export function resourcesText(source: Source): string {
  return source.resources.items
    .flatMap((one) => {
      const kind = `${one.gv}/${one.kind}`;
      const scope = one.namespaced ? 'namespaced' : 'cluster';
      const prefix = one.etcd === undefined ? '-' : one.etcd.replace(/\/$/, '');
      const columns = columnsOf(source, kind);
      const fields = unknownFields.has(kind)
        ? []
        : (source.fieldSelectors.items.find((item) => item.kind === kind)?.fields ?? []);
      return [
        `${one.gv} ${one.resource} ${one.singular} ${one.kind} ${scope} ${prefix}`,
        `  verbs ${one.verbs.join(',')}`,
        ...(one.shortNames === undefined ? [] : [`  short ${one.shortNames.join(',')}`]),
        ...(one.categories === undefined ? [] : [`  categories ${one.categories.join(',')}`]),
        ...Object.entries(one.sub ?? {}).map(
          ([name, sub]) => `  sub ${name} ${sub.gv ?? one.gv} ${sub.kind} ${sub.verbs.join(',')}`,
        ),
        ...columns.map((column) => `  ${columnRow(column)}`),
        ...fields.map((field) => `  field ${field}`),
      ];
    })
    .join('\n');
}

/** The name comes last because it can contain spaces. An unknown type is written as `-`. */
function columnRow([name, type, priority]: SourceColumn): string {
  return `column ${priority} ${type ?? '-'} ${name}`;
}
