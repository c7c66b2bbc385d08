name: ca-rotation
cluster: { servers: 3, agents: 1, secrets-encryption: true, timing: fast-failover}
timeline:
  - { at: 5s, rotate-ca: start }
  - { at: +0ms, crash: agent-1 }
  - { at: 7s, crash: server-2 }
  - { at: 10s, restart: agent-1 }
  - { at: 20s, restart: server-2 }
  - { at: 20s, rotate-ca: wait, timeout: 120s }
expect: { finally: [converged: true] }
duration: 20s
