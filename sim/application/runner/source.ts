import { runTimedSimulation, type RunOptions, type TimedReport } from '../../runner/scenario-run.ts';
import { loadScenario, overridesText, type GeneratedSource, type Overrides } from '../../runner/source.ts';
import { applicationScenario } from '../application-scenario.ts';
import type { Application } from '../application.ts';

/** Each seed generates a scenario for the application. It is plain data, so that it can be sent to a worker thread. */
export interface ApplicationSource extends Overrides {
  readonly application: Application;
  /** The arguments of `drydock sim test`. */
  readonly words: string;
  readonly trustsCluster?: boolean;
}

export function generatedSourceOf({ application, words, ...rest }: ApplicationSource): GeneratedSource {
  return {
    ...rest,
    type: 'generated',
    name: 'application',
    words: () => `test ${words}`,
    generate: (seed) => applicationScenario(application, seed),
  };
}

/** Returns the arguments of `drydock sim` that repeat the test. */
export function testText(source: Omit<ApplicationSource, 'application'>): string {
  return `test ${source.words}${overridesText(source)}`;
}

export function runApplication(source: ApplicationSource, options: RunOptions): Promise<TimedReport> {
  return runTimedSimulation(loadScenario(generatedSourceOf(source), options.seed), options);
}
