import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../src/base/bytes.ts';
import { areMet, requires } from '../requirements.ts';
import { referenceData } from '../tools.ts';
import { Harness } from './harness.ts';

/** What kube-controller-manager, kube-scheduler and kubelet 1.36 asked a real server, a line for each shape of request. */
const summary = resolve(referenceData, 'kubernetes/recorded/components/SUMMARY-protobuf.md');
const present = areMet('reference-data');

interface Recorded {
  readonly path: string;
  readonly accept: string;
  readonly status: number;
}

/** Their reads of whole resources. Whatever answers 404 to one of them keeps its informer, and the component, from ever starting. */
function recordedReads(): readonly Recorded[] {
  const lines = present ? readFileSync(summary, 'utf8').split('\n') : [];
  const reads = new Map<string, Recorded>();
  for (const line of lines) {
    const [, path = '', shown = '', status = ''] =
      /^\d+ GET (\/apis?\/\S+) \| A: (.*?) +\| (\d+)$/.exec(line) ?? [];
    // A CustomResourceDefinition of the recording's own; names and what hangs below them; HTTP upgrades.
    if (path === '' || path.includes('{name}') || path.includes('example.com')) continue;
    const accept = shown
      .replaceAll('POM', 'PartialObjectMetadata')
      .replaceAll('PB', 'application/vnd.kubernetes.protobuf')
      .replaceAll('JSON', 'application/json');
    const concrete = path
      .replace('{ns}', 'default')
      .replace('timeout=T', 'timeout=10s')
      .replace('timeoutSeconds=N', 'timeoutSeconds=300')
      .replace('=<rv>', '=0');
    reads.set(`${concrete} ${accept}`, { path: concrete, accept, status: Number(status) });
  }
  return [...reads.values()];
}

describe('the informers of real components', requires('reference-data'), () => {
  let harness: Harness;
  beforeAll(async () => {
    harness = await Harness.start();
  });

  it.each(recordedReads())('are answered: GET $path', async ({ path, accept, status }) => {
    const response = await harness.respond('GET', path, undefined, { headers: { accept } });
    expect(response.status).toBe(status);
    // Discovery is JSON whatever they ask for first.
    if (status !== 200 || /^\/apis\/[^/]+\/v\d+$/.test(path)) return;
    expect(response.headers['content-type']).toMatch(/^application\/vnd\.kubernetes\.protobuf/);
    if (!path.includes('sendInitialEvents=true')) return;
    // The reflector waits for this one bookmark, for ever if need be.
    let seen = '';
    for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
      seen += decodeUtf8(chunk);
      if (seen.includes('k8s.io/initial-events-end')) break;
    }
    expect(seen).toContain('k8s.io/initial-events-end');
  });
});
