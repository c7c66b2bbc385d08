import { parseDocument, visit } from 'yaml';

import { err, ok, type Result } from '../../base/result.ts';

/**
 * Replaces the items of lists, by the names of their anchors, and keeps the comments of the file. The value is
 * undefined if one of the lists is missing.
 */
export function replaceAnchoredLists(
  text: string,
  lists: Readonly<Record<string, readonly unknown[]>>,
): Result<string | undefined, string> {
  const document = parseDocument(text);
  const [problem] = document.errors;
  if (problem !== undefined) return err(problem.message);
  const missing = new Set(Object.keys(lists));
  visit(document, {
    Seq(_, list) {
      if (list.anchor !== undefined && missing.delete(list.anchor))
        list.items = lists[list.anchor]!.map((item) => document.createNode(item));
    },
  });
  return ok(missing.size > 0 ? undefined : document.toString({ flowCollectionPadding: false }));
}
