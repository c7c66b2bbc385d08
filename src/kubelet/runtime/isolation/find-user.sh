uid= gid=0 home=/ login= groups=
case $user in *[!0-9]*) ;; *) uid=$user ;; esac
[ -f "$userFile" ] && while IFS=: read -r name _ id main _ directory _ || [ -n "$name" ]; do
  if [ "${uid:+$id}" = "$uid" ] && { [ -n "$uid" ] || [ "$name" = "$user" ]; }; then
    login=$name uid=$id gid=$main home=${directory:-/}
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
listed=${imageGroups:+$groups}$podGroups groups=$gid IFS=,
for id in $listed; do case ,$groups, in *,"${id:-$gid}",*) ;; *) groups=$groups,$id ;; esac; done
unset IFS
case $uid$gid in *[!0-9]*) fail "the image has an invalid id for user $user" ;; esac
case $groups in *[!0-9,]*) fail "the image has an invalid group id for user $user" ;; esac
[ "$uid" -le $idMax ] 2>/dev/null || fail "the image has an invalid id for user $user"
