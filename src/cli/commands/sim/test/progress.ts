import { SingleBar } from 'cli-progress';

import type { TestProgress } from '../../../../../sim/application/runner/application-test.ts';
import { counted } from '../../../../../sim/application/test-text.ts';

/** A test that ends sooner prints no line of progress. */
const shortTestMillis = 3000;
const progressIntervalMillis = 10_000;

/** Returns a function that prints a line of progress, at most once per interval and not before `quietMillis`. */
export function progressPrinter(quietMillis = 0): (text: string) => void {
  let nextAt = performance.now() + quietMillis;
  return (text) => {
    if (performance.now() < nextAt) return;
    nextAt = performance.now() + progressIntervalMillis;
    process.stderr.write(`${text}\n`);
  };
}

/** Shows a bar on a terminal, and otherwise prints lines, also during a long run. */
export function groupProgress(total: number): {
  readonly show: (progress: TestProgress) => void;
  readonly stop: () => void;
} {
  const bar = process.stderr.isTTY
    ? new SingleBar({ format: '{bar} {text}', clearOnComplete: true, linewrap: true, barsize: 20 })
    : undefined;
  const print = progressPrinter(shortTestMillis);
  let text = '';
  const show = ({ groups, failed, runs }: TestProgress): void => {
    text = `testing: ${groups} of ${counted(total, 'group')}, ${failed} failed, ${counted(runs, 'run')}`;
    bar?.update(groups, { text });
  };
  show({ groups: 0, failed: 0, runs: 0 });
  bar?.start(total, 0, { text });
  const timer = bar === undefined ? setInterval(() => print(text), 1000) : undefined;
  return { show, stop: () => (bar === undefined ? clearInterval(timer) : bar.stop()) };
}
