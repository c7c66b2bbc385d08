# A change passes its read before the leader changes, and is proposed before the new leader's first commit. Stalls after
# reads, slow disks and frequent transfers make that likely.
name: early-membership-change
about: A new leader starts no membership change before it has committed an entry of its own term.
cluster: {store: 3, spares: 2, tick: 50ms, strict-reconfig-check: false, request-timeout: 5s}
workload: {membership: {every: 20ms}}
timeline:
  - {at: 2s, disk: {host: servers, slow-sync: 40ms}}
  - {at: 2s, at-point: {host: servers, point: raft.read-index-sent, fault: stall, after: 0ms..50ms, for: 50ms..200ms, times: 1000}}
  - {at: 2s, rare-paths: {host: servers, branch: leader.transfer, fires: 25%}}
expect: {always: [commit-rules]}
duration: 40s
