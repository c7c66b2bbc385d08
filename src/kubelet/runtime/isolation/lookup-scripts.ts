/**
 * Shell fragments that look things up in a container's root, with builtins only. They call `fail` on an
 * error.
 */

import { quote, withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { ContainerSpec } from './container-spec.ts';
import { explainMissingId, idMax, type IdRange } from './id-maps.ts';

/** The cause and the remedy for a user other than root at the level `user-namespaces`. */
export const oneUserCause =
  'an agent without root has only one user: run the agent as root, or use a cluster of `drydock local create`';

const findUser = embedFile(import.meta, 'find-user.sh');

/**
 * Returns a script that sets uid, gid, groups and home from `user` or `user:group` and the image's
 * /etc/passwd and /etc/group, whose paths are in `$userFile` and `$groupFile`.
 */
export function findUserScript(spec: ContainerSpec): string {
  const { user, supplementalGroups, hasStrictGroups, mustNotBeRoot } = spec;
  const [name = '', group = ''] = user.split(':', 2).map((part) => part.replace(/^0+(?=\d+$)/, ''));
  const variables = {
    user: name === '' ? '0' : name,
    group,
    imageGroups: hasStrictGroups ? '' : 'yes',
    podGroups: supplementalGroups.map((id) => `,${id}`).join(''),
    idMax,
  };
  return `${withVariables(variables, findUser)}\
${mustNotBeRoot ? '[ "$uid" -ne 0 ] || fail container has runAsNonRoot and image will run as root' : ''}
${checkIdsScript(spec)}`;
}

/** Returns a script that fails if uid, gid or one of the groups does not exist in the user namespace. */
function checkIdsScript({ base: { ids }, privileges }: ContainerSpec): string {
  if (privileges.hasUserNamespace) {
    return `[ "$uid" -eq 0 ] || fail "cannot run as user $uid, because" ${quote(oneUserCause)}
gid=0 groups=0`;
  }
  if (ids.isInitial) return '';
  const check = (kind: string, ranges: readonly IdRange[]): string =>
    [
      ...ranges.map(({ first, last }) => `{ [ "$id" -ge ${first} ] && [ "$id" -le ${last} ]; }`),
      `fail "cannot run as ${kind} $id, because" ${quote(explainMissingId(ids))}`,
    ].join(' || ');
  // Images such as Alpine list root in many groups, which give it no further access.
  return `${ids.hasOneUser ? 'groups=$gid' : ''}
id=$uid; ${check('user', ids.users)}
IFS=,
for id in $groups; do unset IFS; ${check('group', ids.groups)}; done`;
}

/**
 * Returns a script that fails unless the program exists, because the last step could report that only as an
 * exit code.
 */
export function findProgramScript(program: string, path: string): string {
  const isPath = program.includes('/');
  const message = `cannot start ${program}: no such program${isPath ? '' : ` on PATH ${JSON.stringify(path)}`}`;
  return `program=${quote(program)} path=${quote(path)} found= IFS=:
for directory in ${isPath ? '""' : '$path'}; do
  [ -f "\${directory:+$directory/}$program" ] && [ -x "\${directory:+$directory/}$program" ] && found=yes
done
unset IFS
[ -n "$found" ] || fail ${quote(message)}`;
}
