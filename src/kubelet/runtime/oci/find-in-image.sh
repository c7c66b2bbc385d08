findInImage() {
  file= rest=$1/ links=0
  while [ -n "$rest" ]; do
    name=${rest%%/*} rest=${rest#*/}
    case $name in '' | .) continue ;; ..) file=${file%/*}; continue ;; esac
    if ! [ -L "$root$file/$name" ]; then file=$file/$name; continue; fi
    [ $((links += 1)) -le $linksMax ] || fail "$1 of the image has too many levels of symbolic links"
    rest=$(readlink "$root$file/$name")/$rest
    case $rest in /*) file= ;; esac
  done
  file=$root$file
}
findUserFile() {
  findInImage "$1"
  [ -f "$file" ] || ! [ -e "$file" ] || fail "$1 of the image is not a regular file"
}
