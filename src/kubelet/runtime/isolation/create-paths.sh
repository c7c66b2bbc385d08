resolveDangling() {
  resolved=$1 prefix=$1
  while [ -n "$prefix" ] && ! [ -e "$prefix" ]; do
    if [ -L "$prefix" ]; then resolved=$($realpathTool -m "$1" 2>&1) || fail $resolved; return 0; fi
    prefix=${prefix%/*}
  done
  return 1
}
makeDirectory() { [ -d "$1" ] || { resolveDangling "$1"; attempt $mkdirTool "$resolved"; }; }
makeFile() {
  ! [ -e "$1" ] || return 0
  resolveDangling "$1"
  [ -d "${resolved%/*}/" ] || attempt $mkdirTool "${resolved%/*}"
  true 2>&- >"$resolved" || fail cannot create the mount point "$1"
}
