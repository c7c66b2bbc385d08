# A keeper is killed and starts again between two samples. Its search for the other holder starts again too.
name: address-keeper-1028000000397
component: address-keeper
instances: 2
timeline: [{at: 0ms, fault: {effect: kill, for: 64819ms, target: leases, verb: write, instance: 0, times: 2}}, {at: 11ms, trouble: {kind: cut-off, instance: 0, for: 18908ms}}, {at: 2221ms, stale: {resource: leases, for: 47639ms, end: break}}, {at: 2235ms, trouble: {kind: no-gateway, instance: 0, for: 59746ms}}]
duration: 30000ms
