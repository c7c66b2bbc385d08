import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { definition, definitions, odd, odds, version } from '../../apiserver/custom-resources/odd-kind.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import type { ApiResponse } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { KnownDifferences, type Difference } from '../known-differences.ts';
import { diffResponses } from '../responses/comparison.ts';
import { applyCases, runApplyCase } from '../../apiserver/custom-resources/apply-cases.ts';
import { fields, values } from './fields.ts';

const applying = { 'content-type': 'application/apply-patch+yaml' };
const merging = { 'content-type': 'application/merge-patch+json' };

/** The total guards against a change that silently compares fewer requests. */
const expectedRequests = 7317;

/**
 * Removes the value from the message of a failed rule. Since 1.35 the message shows the value instead of its
 * type. Also removes the resource version from an object in a message, because it depends on timing.
 */
function withoutVaryingValues(response: ApiResponse): ApiResponse {
  const body = JSON.stringify(response.body)
    .replaceAll(/: (\\"\w+\\"|\d+)(?=: (failed rule|was ))/g, '')
    .replaceAll(/(resourceVersion\\+":\\+")\d+/g, '$1');
  return { ...response, body: JSON.parse(body) as ApiResponse['body'] };
}

describe('drydock responds like kube-apiserver for a custom resource', requires('kubernetes'), () => {
  let upstream: ApiServerProcess;
  let drydock: ApiServerProcess;
  const known = new KnownDifferences('custom');
  let requestCount = 0;

  beforeAll(async () => {
    drydock = await ApiServerProcess.start();
    upstream = await ApiServerProcess.start({ flavour: 'kubernetes' });
    for (const server of [upstream, drydock]) {
      await server.requestOk('POST', definitions, definition([version(fields)]));
      const isServed = async (): Promise<boolean> => (await server.request('GET', odds)).status === 200;
      await eventually('the custom resource is served', 60_000, isServed);
    }
  }, 150_000);

  afterAll(() => Promise.all([upstream?.close(), drydock?.close()]));

  it.each(Object.keys(fields))('in the field %s', { timeout: 300_000 }, async (field) => {
    const results: Difference[] = [];
    /** Sends a request to both servers, and reports whether both accepted it. */
    const send = async (
      request: string,
      ...args: Parameters<ApiServerProcess['request']>
    ): Promise<boolean> => {
      const sendTo = (server: ApiServerProcess) => server.request(...args).then(withoutVaryingValues);
      const responses = await Promise.all([sendTo(upstream), sendTo(drydock)]);
      results.push(diffResponses(request, ...responses));
      return responses.every(({ status }) => status < 300);
    };
    for (const [index, first] of values.entries()) {
      const name = `${field.toLowerCase()}-${index}`;
      const having = (value: unknown) => odd({ [field]: value }, { metadata: { name } });
      const [path, before] = [`${odds}/${name}?fieldManager=`, JSON.stringify(first)];
      await send(`create ${before}`, 'POST', `${odds}?dryRun=All`, having(first));
      if (!(await send(`apply ${before}`, 'PATCH', `${path}one`, having(first), applying))) continue;
      for (const second of before.includes('null') ? [] : values) {
        const [url, change] = [`${path}other&dryRun=All`, `${JSON.stringify(second)} over ${before}`];
        await send(`merge ${change}`, 'PATCH', url, having(second), merging);
        await send(`apply ${change}`, 'PATCH', url, having(second), applying);
        await send(`force ${change}`, 'PATCH', `${url}&force=true`, having(second), applying);
      }
    }
    requestCount += results.length;
    known.expectExactly(field, results);
  });

  // test/apiserver/custom-resources/apply.test.ts expects the same outcomes of drydock.
  it.concurrent.for(applyCases)('kube-apiserver confirms $name', { timeout: 120_000 }, async (one) => {
    const outcomes = await runApplyCase(
      one,
      (...args) => upstream.request(...args),
      (isReady) => eventually('the definition is in effect', 60_000, isReady),
    );
    expect(outcomes).toEqual(one.outcomes);
  });

  it('in the expected number of requests, with known differences only for existing fields', () => {
    expect(requestCount).toBe(expectedRequests);
    expect(known.cases.filter(({ group }) => !(group in fields))).toEqual([]);
  });
});
