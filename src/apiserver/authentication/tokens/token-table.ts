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
    const [token = '', name = '', uid = '', groups = '', ...more] = fieldsOf(line);
    if (token === '' || name === '' || more.length > 0 || fieldsOf(line).length < 3) {
      throw new Error(`line ${index + 1}: expected token,user,uid and optionally a quoted list of groups`);
    }
    const names = groups.split(',').map((group) => group.trim());
    users.set(token, { name, uid, groups: names.filter((group) => group !== ''), extra: {} });
  }
  return users;
}

/** Splits a CSV line into fields. A quote inside a quoted field is doubled. */
function fieldsOf(line: string): readonly string[] {
  const fields = line.match(/(?:^|,)(?:"(?:[^"]|"")*"|[^,]*)/g) ?? [];
  return fields.map((field) => {
    const text = field.replace(/^,/, '').trim();
    return text.startsWith('"') ? text.slice(1, -1).replaceAll('""', '"') : text;
  });
}
