import { UserError } from '../../src/base/user-error.ts';
import type { ControllerTest } from '../scenario/controller-run/controller-test.ts';
import type { RunRecord, RunRequest } from '../scenario/controller-run/run-record.ts';
import { testScenario } from '../search/controller-test/test-scenario.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { runTimedSimulation } from './scenario-run.ts';
import { readScenario } from './source.ts';

/** Parses the scenario of a test, which also builds its program. @throws UserError */
export function loadTestScenario(test: ControllerTest, nodes: number): Scenario {
  const plan = { seed: 0, changes: [], faults: [] };
  const raw = testScenario(test, { plan, nodes, settleMillis: 0, waitMillis: 0, ignore: [] });
  return readScenario(JSON.stringify(raw), 'controller-test', process.cwd());
}

/** Simulates one run of a scenario of `loadTestScenario`. @throws UserError if it cannot be simulated */
export async function simulateRequest(
  scenario: Scenario,
  request: RunRequest,
  onLog?: (line: string) => void,
): Promise<RunRecord> {
  let record: RunRecord | undefined;
  const onRecord = (result: RunRecord): void => void (record = result);
  const timeline = scenario.timeline.map((step) => ({
    ...step,
    value: { ...(step.value as object), ...request, onRecord },
  }));
  const { violations } = await runTimedSimulation(
    { ...scenario, timeline },
    { seed: request.plan.seed, ...(onLog && { onLog }) },
  );
  const { checker, message = 'the simulation ended early' } = violations[0] ?? {};
  if (record !== undefined) return record;
  if (checker !== 'controller-spin' && checker !== 'controller-memory' && checker !== 'controller-panic')
    throw new UserError(message, { exitCode: 2 });
  return {
    symptoms: [{ type: checker === 'controller-spin' ? 'never-settles' : 'panic', message }],
    change: request.plan.changes.at(-1) ?? 0,
    ineffective: [],
    events: [],
    checkpoints: [],
    watched: [],
    denials: [],
    exits: [],
    unschedulable: [],
    notices: [],
    log: [],
  };
}
