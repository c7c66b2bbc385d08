/**
 * Shell fragments that look things up in a container's root, with builtins only. They call `fail` on an
 * error.
 */

import { quote } from '../../../base/shell.ts';
import type { ContainerSpec } from './container-spec.ts';

/** The largest valid UID. The next one is -1, with which setresuid(2) leaves a process as root. */
const idMax = 2 ** 32 - 2;

/**
 * Returns a script that sets uid, gid, groups and home from `user` or `user:group` and the image's
 * /etc/passwd and /etc/group, whose paths are in `$userFile` and `$groupFile`.
 */
export function findUserScript({
  user,
  supplementalGroups,
  hasStrictGroups,
  mustNotBeRoot,
}: ContainerSpec): string {
  const [name = '', group = ''] = user.split(':', 2).map((part) => part.replace(/^0+(?=\d+$)/, ''));
  return `user=${quote(name === '' ? '0' : name)} group=${quote(group)} uid= gid=0 home=/ login= groups=
case $user in *[!0-9]*) ;; *) uid=$user ;; esac
[ -f "$userFile" ] && while IFS=: read -r name _ id main _ directory _ || [ -n "$name" ]; do
  if [ "\${uid:+$id}" = "$uid" ] && { [ -n "$uid" ] || [ "$name" = "$user" ]; }; then
    login=$name uid=$id gid=$main home=\${directory:-/}
    break
  fi
done <"$userFile"
[ -n "$uid" ] || fail "the image has no user $user"
case $group in '') ;; *[!0-9]*) gid= ;; *) gid=$group ;; esac
[ -f "$groupFile" ] && while IFS=: read -r name _ id members || [ -n "$name" ]; do
  if [ -z "$gid" ] && [ "$name" = "$group" ]; then gid=$id; fi
  [ -z "$login" ] || case ,$members, in *,"$login",*) groups=$groups,$id ;; esac
done <"$groupFile"
[ -n "$gid" ] || fail "the image has no group $group"
listed=${hasStrictGroups ? '' : '$groups'}${quote(supplementalGroups.map((id) => `,${id}`).join(''))} groups=$gid IFS=,
for id in $listed; do case ,$groups, in *,"\${id:-$gid}",*) ;; *) groups=$groups,$id ;; esac; done
unset IFS
case $uid$gid in *[!0-9]*) fail "the image has an invalid id for user $user" ;; esac
case $groups in *[!0-9,]*) fail "the image has an invalid group id for user $user" ;; esac
[ "$uid" -le ${idMax} ] 2>/dev/null || fail "the image has an invalid id for user $user"
${mustNotBeRoot ? '[ "$uid" -ne 0 ] || fail container has runAsNonRoot and image will run as root' : ''}`;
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
