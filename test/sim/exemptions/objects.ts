import type { CasesOfExemptions } from './cases.ts';

export const objectsCases: CasesOfExemptions = {};
