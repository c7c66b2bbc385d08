import type { CasesOfExemptions } from './cases.ts';

export const workloadsCases: CasesOfExemptions = {};
