name: slow-watches
about: Watches pause and request progress while the store is compacted.
cluster: {store: 1, request-timeout: 5s}
workload: {kv: {clients: 2, keys: 3, pause: 30ms, mix: {put: 3, delete: 1}}, watch: {watchers: 12}, compact: {every: 500ms, keep: 3}}
expect: {always: [watch-guarantees]}
duration: 6s
