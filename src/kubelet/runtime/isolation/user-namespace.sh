set -e
directory=$1 id=$2
mkdir -p -m 711 $openParentDirectory
$mountTmpfs "$directory"
cd "$directory"
mkdir -m 1777 shm root
mkdir -m 755 pause
chown "+$id:+$id" shm pause
chgrp "+$id" .
chmod 710 .
unshare --user --ipc --net sh -c 'echo $$; exec sleep 120' | {
  read -r pid
  trap 'kill $pid' EXIT
  for map in uid_map gid_map; do echo "0 $id $idsPerPod" >/proc/$pid/$map; done
  for type in user ipc net; do
    : >$type
    mount -n --bind /proc/$pid/ns/$type $type
  done
}
