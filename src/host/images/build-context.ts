/** Selects the files of a directory that an image gets, by the rules of Docker's `.dockerignore` (moby/patternmatcher). */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, normalize } from 'node:path';

import { decodeText } from '../../base/decode-text.ts';
import { UserError } from '../../base/user-error.ts';

interface Rule {
  readonly isException: boolean;
  /** Matches the paths of the pattern, and all paths below them. */
  readonly expression: RegExp;
  /** The pattern up to its first special character. */
  readonly head: string;
  readonly isLiteral: boolean;
}

const wildcards: Readonly<Record<string, string>> = { '*': '[^/]*', '?': '[^/]' };
const tokenPattern = /\*\*\/?|\[(?:\\.|[^\\\]])+\]|\\.|./gsu;

export class BuildContext {
  readonly #directory: string;
  readonly #rules: readonly Rule[];

  /** @throws UserError if `.dockerignore` is invalid */
  constructor(directory: string) {
    this.#directory = directory;
    const file = join(directory, '.dockerignore');
    const lines = existsSync(file) ? decodeText(file, readFileSync(file)).split(/\r\n?|\n/) : [];
    this.#rules = lines.flatMap((line, index) => {
      try {
        return line.startsWith('#') || line.trim() === '' ? [] : parseRule(line.trim());
      } catch (cause) {
        const expected = 'expected a pattern such as *.log, **/cache or !keep.txt';
        throw new UserError(`invalid pattern "${line}" in ${file}:${index + 1}: ${expected}`, { cause });
      }
    });
  }

  /** `path` is relative to the directory. The last rule that matches decides. */
  ignores(path: string): boolean {
    return this.#rules.findLast(({ expression }) => expression.test(path))?.isException === false;
  }

  /** Returns the relative paths, sorted, with each directory before its content. They are bytes, as on the disk. */
  list(prefix: Buffer = Buffer.alloc(0)): readonly Buffer[] {
    const parent = Buffer.concat([Buffer.from(`${this.#directory}/`), prefix]);
    return readdirSync(parent, { encoding: 'buffer', withFileTypes: true })
      .toSorted((a, b) => Buffer.compare(a.name, b.name))
      .flatMap((entry) => {
        const path = Buffer.concat([prefix, entry.name]);
        const isIgnored = this.ignores(path.toString());
        // An ignored directory can be huge or unreadable, so it is read only if an exception needs that.
        const isRead = entry.isDirectory() && (!isIgnored || this.#mayHaveException(`${path.toString()}/`));
        const content = isRead ? this.list(Buffer.concat([path, Buffer.from('/')])) : [];
        return isIgnored && content.length === 0 ? [] : [path, ...content];
      });
  }

  #mayHaveException(prefix: string): boolean {
    return this.#rules.some(
      ({ isException, head, isLiteral }) =>
        isException && (head.startsWith(prefix) || (!isLiteral && prefix.startsWith(head))),
    );
  }
}

function parseRule(line: string): Rule {
  const isException = line.startsWith('!');
  const given = line.slice(Number(isException)).trim();
  if (given === '') throw new SyntaxError('an exception needs a pattern');
  // Every pattern is relative to the directory, with or without a leading slash.
  const pattern = normalize(given).replaceAll(/^\/|\/$/g, '');
  const head = /^[^*?[\\]*/.exec(pattern)![0];
  // Docker reads `**` before plain text as any text, and before other patterns as any directories.
  const isSuffix = /^\*\*[^/*?[\]\\][^*?[\]\\]*$/.test(pattern);
  const source = pattern.replaceAll(tokenPattern, (token, offset: number) => {
    if (token.startsWith('**')) return isSuffix || offset + token.length === pattern.length ? '.*' : '(.*/)?';
    if (token === '[' || token === '\\') throw new SyntaxError(`incomplete ${token}`);
    if (token.startsWith('[')) return token.replaceAll(/\\(.)/gsu, (_, one: string) => RegExp.escape(one));
    return wildcards[token] ?? RegExp.escape(token.replace(/^\\/, ''));
  });
  return { isException, expression: new RegExp(`^${source}(/|$)`, 'su'), head, isLiteral: head === pattern };
}
