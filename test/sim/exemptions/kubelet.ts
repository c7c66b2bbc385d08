import type { CasesOfExemptions } from './cases.ts';

export const kubeletCases: CasesOfExemptions = {};
