/** The user's `--ignore` rules: `KIND[/NAME][:FIELD]`, where the kind and the name may contain `*`. */

import { isWithin } from './fields.ts';

const syntax = /^([\w*]+)(?:\/([^:]+))?(?::(.+))?$/;

export function isIgnoreRule(text: string): boolean {
  return syntax.test(text);
}

/** Returns a pattern in which `*` matches what the regular expression `wildcard` does. */
export function globPattern(glob: string, wildcard: string, flags?: string): RegExp {
  const parts = glob.split('*').map(RegExp.escape);
  return new RegExp(`^${parts.join(wildcard)}$`, flags);
}

export class IgnoreRules {
  readonly #rules: readonly { readonly object: RegExp; readonly field: string | undefined }[];

  constructor(rules: readonly string[]) {
    this.#rules = rules.map((rule) => {
      const [, kind = '', name = '*', field] = syntax.exec(rule) ?? [];
      return { object: globPattern(`${kind} ${name}`, '.*', 'i'), field };
    });
  }

  /** Without `path`, it reports whether the whole object is ignored. */
  ignores(kind: string, name: string, path?: string): boolean {
    return this.#rules.some(
      ({ object, field }) =>
        (field === undefined || (path !== undefined && isWithin(path, field))) &&
        object.test(`${kind} ${name}`),
    );
  }
}
