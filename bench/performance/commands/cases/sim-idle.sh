# One agent of three loses power, and its pods are replaced about six minutes later. The rest of the time is idle.
cat >idle.yaml <<END
name: idle
cluster: {servers: 3, agents: [{zone: a}, {zone: b}, {zone: c}], timing: default}
objects: [{file: application.yaml}]
timeline: [{at: 30s, crash: agent-1}]
expect: {}
duration: $((8 * SCALE))m
END
generate application 1 >application.yaml
timed sim-idle drydock sim idle.yaml
