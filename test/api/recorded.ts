import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { describe, it } from 'vitest';

import { areMet, requires, type Requirement } from '../requirements.ts';
import { referenceData } from '../tools.ts';

/** Recorded responses of a real Kubernetes 1.36. */
const root = resolve(referenceData, 'kubernetes');

export function recordedText(path: string): string {
  return readFileSync(resolve(root, path), 'utf8');
}

export function recordedBytes(path: string): Uint8Array {
  return new Uint8Array(readFileSync(resolve(root, path)));
}

export function recordedJson(path: string): unknown {
  return JSON.parse(recordedText(path)) as unknown;
}

/** Without the requirement, the suite's `body` is not called, so it may read the recordings directly. */
const describeWith = (requirement: Requirement) => (name: string, body: () => void) => {
  if (areMet(requirement)) describe(name, body);
  else it(name, requires(requirement));
};

export const describeRecorded = describeWith('reference-data');
export const describeRecordedRequests = describeWith('request-recordings');
