range() { [ $3 -le 0 ] || ranges=$ranges${ranges:+,}'{"containerID":'$1',"hostID":'$2',"size":'$3'}'; }
exchange() {
  ranges= other=$(($2 < $3 ? $2 : $3))
  range $2 0 1
  [ $2 -eq 0 ] || range 0 $other 1
  range 1 1 $((other - 1))
  range $((other + 1)) $((other + 1)) $(($3 - other))
  attempt sed -i "s/\"$1Mappings\":\[]/\"$1Mappings\":[$ranges]/" config.json
}
exchange uid $uid $lastUser
exchange gid $gid $lastGroup
