import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../src/base/bytes.ts';
import { areMet, requires } from '../requirements.ts';
import { referenceData } from '../tools.ts';
import { Harness } from './harness.ts';

/**
 * The requests that kube-controller-manager, kube-scheduler and kubelet 1.36 sent to kube-apiserver, one line
 * per request shape.
 */
const summary = resolve(referenceData, 'kubernetes/recorded/components/SUMMARY-protobuf.md');
const present = areMet('request-recordings');

interface Recorded {
  readonly path: string;
  readonly accept: string;
  readonly status: number;
}

/**
 * Returns their lists and watches. A 404 for any of them would keep the informer, and so the component, from
 * starting.
 */
function recordedReads(): readonly Recorded[] {
  const lines = present ? readFileSync(summary, 'utf8').split('\n') : [];
  const reads = new Map<string, Recorded>();
  for (const line of lines) {
    const [, path = '', shown = '', status = ''] =
      /^\d+ GET (\/apis?\/\S+) \| A: (.*?) +\| (\d+)$/.exec(line) ?? [];
    // Skip the recording's own custom resource, named objects, subresources and HTTP upgrades.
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

describe('the informers of Kubernetes components', requires('request-recordings'), () => {
  let harness: Harness;
  beforeAll(async () => {
    harness = await Harness.start();
  });

  it.each(recordedReads())('are served: GET $path', async ({ path, accept, status }) => {
    const response = await harness.respond('GET', path, undefined, { headers: { accept } });
    expect(response.status).toBe(status);
    // Discovery is JSON, whichever type they prefer.
    if (status !== 200 || /^\/apis\/[^/]+\/v\d+$/.test(path)) return;
    expect(response.headers['content-type']).toMatch(/^application\/vnd\.kubernetes\.protobuf/);
    if (!path.includes('sendInitialEvents=true')) return;
    // The reflector waits indefinitely for this bookmark.
    let seen = '';
    for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
      seen += decodeUtf8(chunk);
      if (seen.includes('k8s.io/initial-events-end')) break;
    }
    expect(seen).toContain('k8s.io/initial-events-end');
  });
});
