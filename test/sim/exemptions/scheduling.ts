import type { CasesOfExemptions } from './cases.ts';

export const schedulingCases: CasesOfExemptions = {};
