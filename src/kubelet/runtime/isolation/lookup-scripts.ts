/**
 * Shell fragments that look things up in a container's root, with builtins only. They call `fail` on an
 * error.
 */

import { quote } from '../shell.ts';

/**
 * Returns a script that sets uid, gid, groups and home from `user` or `user:group` and the image's
 * /etc/passwd and /etc/group.
 */
export function findUserScript(user: string, supplementalGroups: readonly number[]): string {
  const [name = '', group = ''] = user.split(':', 2);
  return `user=${quote(name === '' ? '0' : name)} group=${quote(group)} uid= gid=0 home=/ login= groups=
case $user in *[!0-9]*) ;; *) uid=$user ;; esac
[ -f /etc/passwd ] && while IFS=: read -r name _ id main _ directory _ || [ -n "$name" ]; do
  if [ "\${uid:+$id}" = "$uid" ] && { [ -n "$uid" ] || [ "$name" = "$user" ]; }; then
    login=$name uid=$id gid=$main home=\${directory:-/}
    break
  fi
done </etc/passwd
[ -n "$uid" ] || fail "the image has no user $user"
case $group in '') ;; *[!0-9]*) gid= ;; *) gid=$group ;; esac
[ -f /etc/group ] && while IFS=: read -r name _ id members || [ -n "$name" ]; do
  if [ -z "$gid" ] && [ "$name" = "$group" ]; then gid=$id; fi
  [ -z "$login" ] || case ,$members, in *,"$login",*) groups=$groups,$id ;; esac
done </etc/group
[ -n "$gid" ] || fail "the image has no group $group"
listed=$groups${quote(supplementalGroups.map((id) => `,${id}`).join(''))} groups=$gid IFS=,
for id in $listed; do case ,$groups, in *,"\${id:-$gid}",*) ;; *) groups=$groups,$id ;; esac; done
unset IFS
case $uid$gid in *[!0-9]*) fail "the image has an invalid id for user $user" ;; esac
case $groups in *[!0-9,]*) fail "the image has an invalid group id for user $user" ;; esac`;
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
