import { describe, expect, it } from 'vitest';

import { ProbeResult } from '../../../src/kubelet/container/probe.ts';
import type { ProbeOutcome } from '../../../src/kubelet/container/probe.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';

const outcomes: Readonly<Record<string, ProbeOutcome>> = { s: 'success', f: 'failure', u: 'unknown' };

describe('ProbeResult', () => {
  it.each([
    [{}, false, 's', 'T'],
    [{}, false, 'f', 'F'],
    [{}, true, 'ff', 'TT'],
    [{}, true, 'fff', 'TTF'],
    [{}, true, 'ffsfff', 'TTTTTF'],
    [{}, true, 'ffuf', 'TTTF'],
    [{ successThreshold: 2 }, false, 'ss', 'FT'],
    [{ failureThreshold: 1 }, true, 'fs', 'FT'],
  ])('%j from %s: %s gives %s', (probe, initial, made, expected) => {
    const verdict = new ProbeResult(probe, initial);
    const seen = [...made].map((letter) => {
      const before = verdict.value;
      const changed = verdict.record(outcomes[letter]!);
      expect(changed).toBe(verdict.value !== before);
      return verdict.value ? 'T' : 'F';
    });
    expect(seen.join('')).toBe(expected);
  });
});

it.each([
  ['/200', true, undefined],
  ['500', false, /^Unhealthy .* 500$/],
  ['http://127.0.0.1:8080/500', false, /^Unhealthy .* 500$/],
  ['/302', false, /^Unhealthy .* 10 redirects$/],
  ['http://[', false, /^Unhealthy .* invalid redirect/],
  ['http://other.invalid/500', true, /^ProbeWarning .* Probe terminated redirects, Response body: Found$/],
])('an HTTP probe that is redirected to %s sets ready to %s', (location, ready, warning) =>
  withSimulatedKubelet(async ({ world: { platform }, api, apply, container }) => {
    const address = { host: '127.0.0.1', port: 8080 };
    const body = new TextEncoder().encode('Found');
    const respond = async ({ path }) => ({ status: Number(path.slice(1)), headers: { location }, body });
    await platform.network.http.serve(address, respond, { tls: 'none' });
    apply(
      'web',
      { does: 'run' },
      { container: { readinessProbe: { httpGet: { ...address, path: '/302' } } } },
    );
    await platform.clock.sleep(3000);
    expect(container('web').ready).toBe(ready);
    const warnings = api.list('events').filter(({ type }) => type === 'Warning');
    expect(warnings.map(({ reason, message }) => `${reason} ${message}`)).toEqual(
      warning ? [expect.stringMatching(warning)] : [],
    );
  }),
);

it.each([
  [1, 3000],
  [3, 3000],
  [5, 5000],
])('a probe with a period of 3 s that times out after %i s is sent every %i ms', (timeoutSeconds, millis) =>
  withSimulatedKubelet(async ({ world: { platform }, apply }) => {
    const address = { host: '127.0.0.1', port: 8080 };
    const times = [];
    const hang = () => {
      times.push(platform.clock.monotonicMillis());
      return new Promise(() => {});
    };
    await platform.network.http.serve(address, hang, { tls: 'none' });
    const readinessProbe = { httpGet: address, periodSeconds: 3, timeoutSeconds };
    apply('web', { does: 'run' }, { container: { readinessProbe } });
    await platform.clock.sleep(12_000);
    expect((times[2] - times[0]) / 2).toBeCloseTo(millis, -2.5);
  }),
);
