import { historyLines } from '../checks/history/history-lines.ts';
import { HistoryRecorder } from '../checks/history/history-recorder.ts';
import { jepsenEdn } from '../checks/history/jepsen-edn.ts';
import { porcupineJson } from '../checks/history/porcupine-json.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { runTimedSimulation } from './scenario-run.ts';

export const historyFormats = ['jsonl', 'edn', 'porcupine', 'raft'] as const;
export type HistoryFormat = (typeof historyFormats)[number];

const serializers = { jsonl: historyLines, edn: jepsenEdn, porcupine: porcupineJson } as const;

/** Simulates one seed and returns its history in the format of an external checker. */
export async function exportHistory(
  scenario: Scenario,
  seed: number,
  format: HistoryFormat,
): Promise<string> {
  if (format === 'raft') {
    const lines: string[] = [];
    await runTimedSimulation(scenario, { seed, raftTrace: (line) => void lines.push(line) });
    return `${lines.join('\n')}\n`;
  }
  const recorder = new HistoryRecorder();
  await runTimedSimulation(scenario, { seed, recorders: [recorder] });
  return serializers[format](recorder.events);
}
