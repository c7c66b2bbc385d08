for path in "$(command -v runc)" "$1" "$(command -v crun)"; do
  [ -x "$path" ] || continue
  case $("$path" run --help 2>&1) in *--keep*) keep=true ;; *) keep=false ;; esac
  "$path" --version | { read -r _ _ version _; printf '%s\t%s\t%s\n' "$path" "$version" $keep; }
done
IFS=:
for directory in $PATH; do
  for path in "$directory"/*$addOnSuffix; do [ ! -x "$path" ] || printf '%s\n' "$path"; done
done
