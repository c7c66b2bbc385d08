import { tuneEngineForSweeps } from '../sim/runner/engine-tuning.ts';

// Like a sweep, a test run has one worker per core, and runs most functions only a few times.
tuneEngineForSweeps();
