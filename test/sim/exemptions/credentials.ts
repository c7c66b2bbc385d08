import type { CasesOfExemptions } from './cases.ts';

export const credentialsCases: CasesOfExemptions = {};
