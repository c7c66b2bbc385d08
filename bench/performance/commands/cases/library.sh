# Each function of the package's entry points, in a process of its own.
call() { timed "$2" node --input-type=module --eval "import { $2 } from 'drydock/$1'; $3"; }
scenario="{
  name: 'paused-leader',
  cluster: { store: 3 },
  workload: { kv: { clients: 2, keys: 2 } },
  timeline: [{ at: '3s', pause: { host: 'leader', for: '3s' } }],
  expect: { always: ['linearizable'] },
  duration: '$((15 * SCALE))s',
}"
call sim listScenarios 'await listScenarios()'
call sim runScenario "await runScenario($scenario, { seed: 1 })"
call sim assertScenario "await assertScenario($scenario, { seed: 1 })"
call sim sweepScenario "await sweepScenario($scenario, { seeds: 4, jobs: 1 })"
call sim shrinkScenario "await shrinkScenario({ ...$scenario, expect: { bounds: { 'write-gap': '100ms' } } }, { seed: 1 })"
call scheduling listPolicies 'listPolicies()'
call scheduling runReplay "await runReplay({
  policy: { name: 'emptiest', score: (pod, node) => Math.round(100 - (100 * node.requested.milliCpu) / node.allocatable.milliCpu) },
  trace: 'openb:$(data openb),first=$((500 * SCALE))',
})"
generate dump $((10 * SCALE)) >cluster.json
call scheduling runPlan "await runPlan({ dump: 'cluster.json', drains: ['node-1,node-2'] })"
generate application $((10 * SCALE)) >application.yaml
call testing startControlPlane "await (await startControlPlane({ controllers: true, manifests: ['application.yaml'] })).stop()"
