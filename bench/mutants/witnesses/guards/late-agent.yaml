name: two-lists-end-hold
component: restore-hold
settings: {received: [0, 1, 2, 2], revoked: [0, 1]}
timeline: [{at: 0ms, start-agent: 0}, {at: 0ms, start-agent: 1}]
duration: 60000ms
