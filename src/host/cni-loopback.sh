#!/bin/sh
case "$CNI_COMMAND" in
  VERSION) echo '{"cniVersion":"1.0.0","supportedVersions":["0.3.0","0.3.1","0.4.0","1.0.0"]}' ;;
  ADD)
    nsenter --net="$CNI_NETNS" ip link set lo up >&2 || exit 1
    version=$(sed -n 's/.*"cniVersion" *: *"\([^"]*\)".*/\1/p' | head -n 1)
    echo "{\"cniVersion\":\"${version:-1.0.0}\",\"interfaces\":[{\"name\":\"lo\",\"sandbox\":\"$CNI_NETNS\"}],\"ips\":[],\"dns\":{}}" ;;
esac
