import type { User } from '../user.ts';

/**
 * Parses a `--token-auth-file`, whose lines are `token,user,uid,"group1,group2"`. The groups are optional.
 *
 * @throws Error that names the first invalid line
 */
export function parseTokenTable(text: string): ReadonlyMap<string, User> {
  const users = new Map<string, User>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    const invalid = (problem: string): Error => new Error(`line ${index + 1}: ${problem}`);
    const fields = fieldsOf(line);
    if (fields === undefined) throw invalid('a quotation mark must enclose a whole field');
    const [token = '', name = '', uid = '', groups = ''] = fields;
    if (token === '' || name === '' || fields.length < 3 || fields.length > 4)
      throw invalid('expected token,user,uid and optionally a quoted list of groups, separated by commas');
    if (!/^[!-~]+$/.test(token))
      throw invalid('a token must consist of printable ASCII characters without spaces');
    if (token.toLowerCase() === 'token') throw invalid('a header would be a valid token: remove the line');
    if (users.has(token)) throw invalid('an earlier line has the same token: remove one of them');
    const names = groups.split(',').map((group) => group.trim());
    users.set(token, { name, uid, groups: names.filter((group) => group !== ''), extra: {} });
  }
  return users;
}

/** Splits a CSV line into fields, or returns undefined if it is malformed. A quote inside a quoted field is doubled. */
function fieldsOf(line: string): readonly string[] | undefined {
  const fields = [...`${line},`.matchAll(/(?:\s*"((?:[^"]|"")*)"\s*|([^,"“”]*)),/gy)];
  if (fields.map(([text]) => text).join('') !== `${line},`) return undefined;
  return fields.map(([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain!.trim());
}
