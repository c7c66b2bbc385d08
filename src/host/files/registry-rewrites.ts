import type { RE2JS } from 're2js';

import { messageOf } from '../../platform/os/system-errors.ts';
import type { YamlField } from './yaml-field.ts';

/** `$1`, `${1}`, `$name` or `${name}`. As in Go, a name extends as far as possible. */
const groupReference = /\$(?:\{(\w+)\}|(\w+))/g;

/**
 * Compiles a mirror's `rewrite` map of RE2 patterns to replacements. The result applies the first rule that
 * matches.
 *
 * @throws UserError
 */
export async function readRewrites(map: YamlField): Promise<(repository: string) => string> {
  const { RE2JS } = await import('re2js');
  const rules = map.fields().map((field) => {
    let pattern: RE2JS;
    try {
      pattern = RE2JS.compile(field.name);
    } catch (error) {
      throw field.error(`invalid rewrite pattern "${field.name}": expected RE2 syntax (${messageOf(error)})`);
    }
    checkReplacement(field, pattern);
    return { pattern, replacement: field.text() };
  });
  return (repository) => {
    const rule = rules.find(({ pattern }) => pattern.matcher(repository).find());
    return rule === undefined ? repository : replaceAll(rule.pattern, repository, rule.replacement);
  };
}

function checkReplacement(field: YamlField, pattern: RE2JS): void {
  const numbers = Array.from({ length: pattern.groupCount() + 1 }, (_, i) => String(i));
  const groups = [...numbers, ...Object.keys(pattern.namedGroups())];
  const expected = groups.map((group) => `\${${group}}`).join(', ');
  const literal = field.text().replaceAll(groupReference, (reference, braced?: string, bare?: string) => {
    if (groups.includes(braced ?? bare ?? '')) return '';
    throw field.error(
      `invalid rewrite "${field.text()}": ${reference} is not a group; expected one of ${expected}`,
    );
  });
  if (!/^[\w./-]*$/.test(literal))
    throw field.error(
      `invalid rewrite "${field.text()}": expected a repository name, which may contain ${expected}`,
    );
}

function replaceAll(pattern: RE2JS, text: string, replacement: string): string {
  const matcher = pattern.matcher(text);
  let result = '';
  let end: number | undefined;
  while (matcher.find()) {
    // Go ignores an empty match directly after another match, so that `(.*)` matches once.
    if (matcher.end() === end) continue;
    result += text.slice(end ?? 0, matcher.start());
    result += replacement.replaceAll(groupReference, (_, braced?: string, bare?: string) => {
      const group = braced ?? bare ?? '';
      return matcher.group(/^\d+$/.test(group) ? Number(group) : group) ?? '';
    });
    end = matcher.end();
  }
  return result + text.slice(end ?? 0);
}
