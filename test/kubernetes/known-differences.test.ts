import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { KnownDifferences, reasons, toCase, type Difference, type KnownCase } from './known-differences.ts';
import { upstreamChanges } from './upstream-changes.ts';

/** Reports whether only drydock accepts the request. A history lists the fields of its response instead of `accepted`. */
function isLenient({ upstream, drydock }: KnownCase): boolean {
  return drydock === 'accepted' || (/^[45]/.test(upstream) && /^(2|field)/.test(drydock));
}

// These totals may only be lowered. `opposite` counts the requests that only one of the servers accepts.
describe.each([
  ['responses', { cases: 5419, opposite: 399 }],
  ['histories', { cases: 114, opposite: 0 }],
  ['custom', { cases: 653, opposite: 24 }],
] as const)('the known differences of %s', (suite, totals) => {
  const { cases } = new KnownDifferences(suite);

  it('have the expected totals', () => {
    const opposite = cases.filter(
      ({ upstream, drydock }) => upstream === 'accepted' || drydock === 'accepted',
    );
    expect({ cases: cases.length, opposite: opposite.length }).toEqual(totals);
  });

  it('each have a reason', () => {
    expect(cases.filter((one) => !isLenient(one) && !Object.hasOwn(reasons, one.reason))).toEqual([]);
  });

  it('cite a change in Kubernetes for each request that only drydock accepts', () => {
    const uncited = cases
      .filter(isLenient)
      .filter(
        ({ reason, upstream, request }) =>
          !upstreamChanges[reason]?.covers.test(`${upstream.slice(0, 3)} ${request}`),
      );
    expect(uncited).toEqual([]);
  });
});

it.each(Object.entries(upstreamChanges))(
  'the change %s is cited and documented',
  (gate, { pull, release, isOn }) => {
    expect(new KnownDifferences('responses').cases.some(({ reason }) => reason === gate)).toBe(true);
    const page = readFileSync(new URL('../../docs/design/compatibility-tests.md', import.meta.url), 'utf8');
    expect(page).toContain(`/pull/${pull}) | ${release} | \`${gate}\`, ${isOn ? 'on' : 'off'} |`);
  },
);

describe('a comparison with the known differences', () => {
  const known = new KnownDifferences('responses');
  const compareSample = (group: string, result: Difference) =>
    known.compare(group, [result], { isSample: true });
  const accepted = ['accepted'];

  it.each([
    [
      'service-16',
      'create Service spec.ports.0.nodePort = -1',
      ['422 spec.ports[0].nodePort: Invalid value: -1'],
      accepted,
    ],
    [
      'configmap-11',
      'update ConfigMap metadata.resourceVersion = "1"',
      ['409 the object has been modified'],
      accepted,
    ],
    [
      'widgets.example.com',
      'create CustomResourceDefinition spec.group = ""',
      ['422 spec.group: Required value'],
      ['500 Internal error'],
    ],
    [
      'pod-0',
      'create Pod spec.bogus = 1',
      ['400 strict decoding error: unknown field "spec.bogus"'],
      accepted,
    ],
  ])('rejects an invented difference in %s: %s', (group, request, upstream, drydock) => {
    const difference = { request, upstream, drydock };
    expect(compareSample(group, difference).unlisted).toEqual([difference]);
  });

  const listed = {
    request: 'create Pod spec.initContainers.0.restartPolicyRules.0.action = "Restart"',
    upstream: accepted,
    drydock: [
      '422 spec.initContainers[0].restartPolicy: Required value: must specify restartPolicy when restart rules are used',
      '422 spec.initContainers[0].restartPolicyRules[0].exitCodes: Required value: must be specified',
    ],
  };
  const listedCase = { ...toCase('pod-0', listed), reason: 'newer-release' };

  it('accepts a listed case', () => {
    expect(compareSample('pod-0', listed)).toEqual({ unlisted: [], unused: [] });
  });

  it.each([
    ['another message', { drydock: ['422 spec: Forbidden'] }],
    ['an additional cause', { drydock: [...listed.drydock, '422 spec: Forbidden'] }],
    ['another upstream result', { upstream: ['422 spec: Forbidden'] }],
  ])('rejects a listed request with %s', (_, change) => {
    const changed = { ...listed, ...change };
    expect(compareSample('pod-0', changed)).toEqual({ unlisted: [changed], unused: [listedCase] });
  });

  it('rejects a listed difference in another group', () => {
    expect(compareSample('podtemplate-1', listed).unlisted).toEqual([listed]);
  });

  it('reports a listed case that no longer differs', () => {
    const equal = { ...listed, upstream: [], drydock: [] };
    expect(compareSample('pod-0', equal)).toEqual({ unlisted: [], unused: [listedCase] });
  });

  it('reports a listed case whose request was not sent, unless the results are a sample', () => {
    expect(known.compare('pod-0', []).unused).toContainEqual(listedCase);
    expect(known.compare('pod-0', [], { isSample: true }).unused).toEqual([]);
  });
});
