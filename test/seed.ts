import * as fc from 'fast-check';

// Property tests generate the same cases in every run, so that a failure points to a change and not to
// chance. `PROPERTY_SEED=random` explores new cases, and `PROPERTY_SEED=7` repeats those of seed 7.
const seed = process.env['PROPERTY_SEED'] ?? '1';
fc.configureGlobal(seed === 'random' ? {} : { seed: Number(seed) });
