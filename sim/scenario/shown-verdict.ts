import type { SimulationReport } from './report.ts';

/** Returns the word that reports show for a run. `outcome` is present once the gaps have decided the verdict. */
export function shownVerdict({
  verdict,
  untested,
  outcome,
}: Pick<SimulationReport, 'verdict' | 'untested'> & {
  readonly outcome?: string;
}): 'passed' | 'failed' | 'incomplete' {
  return outcome === 'incomplete' || (verdict === 'passed' && untested !== undefined)
    ? 'incomplete'
    : verdict;
}
