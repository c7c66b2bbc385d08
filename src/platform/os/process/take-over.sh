exec 2>>shim.log
take() {
  mkfifo -m 600 "$1.old" && ln -s "$1.old" "$1.end" || return
  exec 3<>"$1" 4<"$1" 3>&-
  segment=0
  for file in "$1".[0-9]*; do
    ! [ -e "$file" ] || [ "${file#*.}" -lt "$segment" ] || segment=$((${file#*.} + 1))
  done
  until failure=$(ln -s "$1.old" "$1.$segment" 2>&1); do
    [ -e "$1.$segment" ] || { echo "$failure" >&2; return; }
    segment=$((segment + 1))
  done
  (exec <"$1.old"; { cat; exec cat <&4; } | keep "$1" $((segment + 1))) &
}
(take stdout)
(take stderr)
echo >hold
