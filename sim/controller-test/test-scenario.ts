import type { ControllerStep } from '../scenario/controller-run/test-controller.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import type { RunRequest } from '../scenario/controller-run/run-record.ts';

const zones = ['a', 'b', 'c'];
const capacity = { cpu: '256', memory: '1024Gi', 'ephemeral-storage': '1024Gi' };

/** Returns the scenario that simulates one run. */
export function testScenario(test: ControllerTest, request: RunRequest): RawScenario {
  const { name, program, args, env, image, serviceAccount } = test.controller;
  const step: ControllerStep = {
    controller: name,
    changes: test.changes,
    ...(test.webhooks && { webhooks: test.webhooks }),
    ...request,
  };
  return {
    name: 'controller-test',
    about: `The controller ${name} reaches the same states as without faults.`,
    cluster: {
      servers: 1,
      'control-plane': test.controlPlane ?? 'lean',
      agents: zones
        .slice(0, request.nodes)
        .map((zone, i) => ({ zone, count: Math.ceil((request.nodes - i) / zones.length), capacity })),
      // Heartbeats are rare and no pod is evicted, so idle time is cheap and a lost node changes no outcome.
      timing: 'default',
    },
    objects: test.objects,
    behaviours: test.behaviours,
    controllers: [
      { name, program, args, env, ...(image === undefined ? { serviceAccount } : { image }) },
      ...(test.replacements ?? []),
    ],
    timeline: [{ at: '+0s', 'test-controller': step }],
    expect: { always: [] },
    duration: '1s',
  };
}
