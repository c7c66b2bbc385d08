mkdir "$1"
while read -r from && read -r to; do
  ! [ -e "$to" ] || continue
  cp -al "$from" "$1/draft" 2>/dev/null || { rm -rf "$1/draft"; cp -a "$from" "$1/draft"; }
  sync -f "$1"
  mv -T "$1/draft" "$to"
done
sync -f "$1"
rmdir "$1"
