set -e
umask 022
cd "$1"
keep() {
  for tool; do
    path=$(command -v "$tool") || { echo "$tool is not installed" >&2; exit 1; }
    shift; set -- "$@" "$path"
  done
  rm -rf draft; mkdir draft
  cp -L "$@" draft
  chmod 755 draft/*
  realpath "$@" | while read -r path; do ldd "$path" || :; done | sort -u -k1,1 | {
    set --
    while read -r name arrow file rest; do
      case $name:$arrow in
        */ld-*) [ -e tools/ld.so ] || cp -L "$name" tools/ld.so ;;
        *:'=>') case $file in /*) [ -s "tools/$name" ] || set -- "$@" "$file" ;; esac ;;
      esac
    done
    [ $# = 0 ] || cp -L "$@" tools
  }
  ! [ -e ready ] || sync -d tools/* draft/*
  mv draft/* tools
}
if ! [ -e ready ]; then
  mkdir -p tools/stage bottom/etc bottom/tmp empty links nodes host
  printf '%s\n' "$2" >tools/last-step.pl
  keep mount umount mkdir chown realpath setpriv env sleep $(! command -v perl >/dev/null || echo perl)
  # The tools run in the container's root with host privileges, so they must not load libraries that these files list.
  for file in tools/ld.so tools/libc.so.*; do
    [ -e "$file" ] || continue
    LC_ALL=C sed -i 's,/etc/ld[.]so[.]preload,/.drydock/no-file1,; s,/etc/nsswitch[.]conf,/.drydock/no-file2,' "$file"
  done
  eval "$createNodes" 2>/dev/null || rm -r nodes
  ln -s /proc/self/fd links/fd
  ln -s /proc/self/fd/0 links/stdin
  ln -s /proc/self/fd/1 links/stdout
  ln -s /proc/self/fd/2 links/stderr
  ln -s pts/ptmx links/ptmx
  if [ -e /proc/kcore ]; then ln -s /proc/kcore links/core; fi
  set --; for entry in /*; do ! [ -L "$entry" ] || set -- "$@" "$entry"; done
  [ $# = 0 ] || cp -P "$@" host
  set --; for entry in /*; do [ -L "$entry" ] || ! [ -d "$entry" ] || set -- "$@" "host$entry"; done
  mkdir -p "$@" host/tmp
  chmod 1777 bottom/tmp host/tmp
  find . \( -type f -o -type d \) -exec sync -d {} +
  : >ready
fi
# Earlier releases did not keep sleep.
[ -s tools/sleep ] || keep sleep
# perl is optional (seccomp/seccomp.ts), and may be installed later.
if ! [ -s tools/perl ] && command -v perl >/dev/null; then keep perl; fi
[ -d tools/loaders ] || mkdir tools/loaders
for tool in $toolNames; do
  [ -e "tools/loaders/$tool" ] || ln -sf ../ld.so "tools/loaders/$tool"
done
# The image has nothing of the host's /var, but programs expect these.
if ! [ -L host/var ]; then
  mkdir -p host/var/cache host/var/lib host/var/log host/var/tmp
  chmod 1777 host/var/tmp
  [ -L host/var/run ] || ln -s ../run host/var/run
fi
