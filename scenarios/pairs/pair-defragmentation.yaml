# In July 2020, the defragmentation of an etcd member stalled the writes of a large cluster for about a minute, because
# the API servers kept sending requests to that member.
# Source: https://github.com/kubernetes/kubernetes/issues/93280
name: pair-defragmentation
about: A member defragments its database while it has clients, whose writes stall.
cluster: {servers: 3, agents: 1, timing: default}
timeline:
  - {at: 5s, api-load: {name: writer, update: {apiVersion: v1, kind: ConfigMap}, clients: 3, every: 1s, for: 12s}}
  - {at: 7s, defragment: {host: server-1, per-second: 30Ki}}
expect:
  bounds: {api-latency: {writer: 5s}}
duration: 18s
remedy:
  about: The member takes no requests for that time, so its clients use the other two.
  # The report proposes health checks that steer clients away. Here the server stops, as for an offline defragmentation.
  timeline:
    - {$match: defragment, terminate: server-1}
    - {at: 17s, restart: server-1}
