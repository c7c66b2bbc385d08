import { setFlagsFromString } from 'node:v8';

/**
 * Tunes V8 for Go controllers. It must precede their compilation. It affects all WebAssembly of the process, so the
 * `drydock/sim` library does not call it.
 */
export function tuneEngineForGuests(): void {
  // With the default budget of 1.8 million, optimizing a Go program costs more than the first five runs together.
  setFlagsFromString('--wasm-tiering-budget=100000000');
}
