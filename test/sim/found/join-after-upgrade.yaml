# A false alarm. A spare server joined on the older release after the cluster version had been raised, and rightly
# refused to start. Run with seed 1.
name: join-after-upgrade
cluster: {servers: 1, spares: 1, agents: 0, release: older}
timeline:
  - {at: 2s, upgrade: server-1}
  - {at: +8s, join: server-2}
expect: {always: [election-safety], finally: [{release: newer}]}
duration: 20s
