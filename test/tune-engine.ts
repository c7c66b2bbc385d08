import { tuneEngineForGuests } from '../sim/runner/engine-tuning.ts';

// Some tests run Go controllers in the worker itself.
tuneEngineForGuests();
