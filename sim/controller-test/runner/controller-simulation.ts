import { UserError } from '../../../src/base/user-error.ts';
import type { ControllerTest } from '../../scenario/controller-run/controller-test.ts';
import type { RunRecord, RunRequest } from '../../scenario/controller-run/run-record.ts';
import { testScenario } from '../test-scenario.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { runTimedSimulation } from '../../runner/scenario-run.ts';
import { readScenario } from '../../runner/source.ts';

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
  // A guest that replaces built-in components is a part of the cluster.
  const isReplacement = scenario.guests.some(
    ({ name, replaces }) => replaces.length > 0 && message.startsWith(`controller ${name} `),
  );
  const isOwn = checker !== undefined && (isReplacement || !/^(scenario$|controller-)/.test(checker));
  const violation = isOwn ? { checker, message } : undefined;
  if (record !== undefined)
    return violation === undefined ? record : { ...record, violation, checkpoints: [] };
  if (!isOwn && !/^controller-(spin|memory|panic)$/.test(checker ?? ''))
    throw new UserError(message, { exitCode: 2 });
  return {
    symptoms: isOwn ? [] : [{ type: checker === 'controller-spin' ? 'never-settles' : 'panic', message }],
    violation,
    reconcileErrors: [],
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
