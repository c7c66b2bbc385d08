# Elections of five members.
cat >election.yaml <<'END'
name: election
parameters: {timeout: [150ms..300ms, 150ms..200ms]}
cluster:
  store: 5
  latency: 6ms..8ms
  raft: {election-timeout: $timeout, heartbeat: 75ms, pre-vote: false, check-quorum: false}
timeline:
  - {at: 100ms, campaign: server-1}
  - {at: +100ms..175ms, kill: leader}
  - {when: {leader: present}, put: leader}
expect: {}
duration: 0s
END
timed bench-sweep-scenario drydock bench sweep election.yaml --seeds "1..$((15 * SCALE))" --jobs 1 --out elections
