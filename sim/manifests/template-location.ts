/** Traces a field of a rendered object back to the templates of its chart. */

import type { YamlPath } from '../../src/api/yaml/node.ts';

/** The texts of a chart's files, by path. */
export type Sources = Readonly<Record<string, string>>;

/** Returns `FILE:LINE`. A template that does not write the object is followed to the helper or file that does. */
export function templateLocation(sources: Sources, file: string, kind: string, path: YamlPath): string {
  const own = sources[file] ?? '';
  const included = /^kind:/m.test(own) ? [] : includedBy(own, sources);
  const [name, text] = included.find(([, one]) => /^kind: *["']?(\w+)/m.exec(one)?.[1] === kind) ?? [
    file,
    own,
  ];
  return `${name}:${templateLine(text, kind, path)}`;
}

/** Returns the helpers and files that a template names. Blank lines precede a helper, so that it keeps its line. */
function includedBy(template: string, sources: Sources): readonly (readonly [file: string, text: string])[] {
  return [...template.matchAll(/"([\w./-]+)"/g)].flatMap(([quoted, name]) =>
    Object.entries(sources).flatMap(([file, text]) => {
      if (file.includes('files/') && file.endsWith(`/${name}`)) return [[file, text] as const];
      const [before = '', after] = text.split(`define ${quoted}`);
      if (after === undefined) return [];
      return [[file, before.replaceAll(/.+/g, '') + after.split('define "')[0]] as const];
    }),
  );
}

/**
 * Returns the line of a field in a template, or that of the nearest enclosing field that is written there. A
 * template is not YAML, so this follows the indentation. Loops and conditions hide which item of a list has
 * which index, so only the first item is entered.
 */
function templateLine(template: string, kind: string, path: YamlPath): number {
  const lines = template.split('\n');
  const keys = lines.flatMap((text, i) => {
    const [, prefix = '', key, value = ''] = /^([ -]*)(\w[\w./-]*):(.*)/.exec(text) ?? [];
    return key === undefined
      ? []
      : { line: i + 1, indent: prefix.length, key, value: value.replace(/["'\s]/g, '') };
  });
  const kinds = keys.filter(({ key, indent }) => key === 'kind' && indent === 0);
  const start = kinds.find(({ value }) => value === kind) ?? kinds[0];
  if (start === undefined)
    return Math.max(1, lines.findLastIndex((text) => /\b(?:include|template|tpl|toYaml)\b/.test(text)) + 1);
  // Conditions can write `kind` and other keys several times for one object, so only a separator ends it.
  const end = lines.findIndex((text, i) => i >= start.line && text.startsWith('---'));
  let { line } = start;
  let block = keys.filter((one) => one.line >= start.line && (end < 0 || one.line <= end));
  for (const step of path.filter((one) => one !== 0)) {
    const indent = block[0]?.indent ?? 0;
    const parents = block.filter((one) => one.indent <= indent);
    const first = parents.find(({ key }) => key === step);
    if (first === undefined) break;
    line = first.line;
    block = block.filter(
      (one) => one.indent > indent && parents.findLast((parent) => parent.line < one.line)?.key === step,
    );
  }
  return line;
}
