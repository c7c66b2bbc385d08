copyTree() {
  from=$1 to=$2
  shift 2
  readError=$({
    { cd "$from" && tar -c -f - --sparse --xattrs --numeric-owner . || echo $? >&4; } |
      { cd "$to" && tar -x -p -f - --numeric-owner "$@"; }
  } 4>&1) && [ -z "$readError" ]
}
