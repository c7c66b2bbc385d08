name: leases
about: Leases with two keys expire or are revoked.
cluster: {store: 1, request-timeout: 5s}
workload: {lease: {holders: 4, keys: 2}}
expect: {always: [lease-rules]}
duration: 8s
