name: scrub-under-paused-read
component: keyspace
settings: {keys: 12, sliceUnits: 1, weights: {write: 30, read: 18, resumeRead: 12, readLease: 0, hash: 0, lease: 0, compact: 9, scrub: 8, watch: 3, disturbWatcher: 0, syncWatchers: 10, reload: 0}}
timeline: [{at: 0ms, moves: 1295770433}, {at: 1ms, moves: 1562634324}, {at: 2ms, moves: 391626701}, {at: 3ms, moves: 695544832}]
duration: 20ms
