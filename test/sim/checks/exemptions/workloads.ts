import type { CasesOfExemptions } from './cases.ts';
import { workloadDecisionCases } from './workload-decisions.ts';
import { workloadWaitCases } from './workload-waits.ts';

export const workloadsCases: CasesOfExemptions = { ...workloadWaitCases, ...workloadDecisionCases };
