exec 3<&0 7>&2 2>/dev/null
{ dd bs=64k <&3 3<&- 7>&- & } | {
  exec 3<&0
  : | {
    exec 4>/proc/self/fd/0 6<&0
    dd bs=64k <&6 3<&- 4>&- 7>&- &
    : | {
      exec 5>/proc/self/fd/0 6<&0
      dd bs=64k <&6 >&7 3<&- 4>&- 5>&- &
      exec <&3 >&4 2>&5 3<&- 4>&- 5>&- 6<&- 7>&-
      enter "$@"
    }
  }
}
