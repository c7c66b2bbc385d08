advance() {
  segment=$((segment + 1)) size=0
  oldest=$1.$((segment - $segmentsMax))
  while [ -e "$oldest" ] && read -r reader request <hold && kill -0 "$reader" 2>/dev/null; do
    [ "$request" = "$granted" ] || granted=$request waits=$((holdSeconds * 10))
    [ $((waits -= 1)) -ge 0 ] || break
    sleep 0.1
  done
  ! [ -e "$oldest" ] || rm -f "$oldest"
}
keep() {
  segment=$2 size=0 waits=0 granted= failed=
  while :; do
    before=$size
    if dd bs=16k count=256 2>/dev/null >>"$1.$segment" && size=$(wc -c 2>/dev/null <"$1.$segment"); then
      [ "$size" != "$before" ] || break
      [ "$size" -lt $segmentBytes ] || advance "$1"
    else
      if [ "$failed" != "$segment" ] || [ -s "$1.$segment" ]; then
        advance "$1"
        advance "$1"
        failed=$segment
        true 2>/dev/null >>"$1.$segment"
      fi
      timeout 0.1 cat >/dev/null && break
      [ -e report ] || break
    fi
  done
  ! [ -L "$1.end" ] || rm "$1.end"
  : >"$1.end"
}
