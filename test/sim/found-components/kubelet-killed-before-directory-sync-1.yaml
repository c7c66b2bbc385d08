# The next process finds the list of device resources, which is not durable yet.
name: kubelet-killed-before-directory-sync
component: kubelet-devices
timeline:
  - { at: 0s, fault: { effect: kill, target: disk, verb: rename, times: 1, for: 10s } }
duration: 10s
