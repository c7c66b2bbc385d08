import { describe, expect, it } from 'vitest';

import { ok } from '../../../src/base/result.ts';
import { revision } from '../../../src/mvcc/types.ts';
import { Proposals } from '../../../src/etcd/member/proposals.ts';
import type { Applied } from '../../../src/etcd/member/request.ts';
import { term } from '../../../src/raft/types.ts';
import { FakeClock, settle } from '../../client/fake-platform.ts';

const result: Applied = { response: null, revision: revision(2), raftTerm: 1 };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function add(proposals: Proposals, sequence: number, text: string): Promise<unknown> {
  return new Promise((resolve, reject) => {
    proposals.add(sequence, bytes(text), { ok: resolve, failed: reject });
  });
}

function outcome(promise: Promise<unknown>): { text: string } {
  const seen = { text: 'waits' };
  promise.then(
    () => (seen.text = 'applied'),
    (error: Error) => (seen.text = error.message),
  );
  return seen;
}

describe('proposals', () => {
  it('are passed to Raft only once, however often they are flushed', () => {
    const proposals = new Proposals(new FakeClock(), 1000);
    void add(proposals, 1, 'a');
    const passed: string[] = [];
    const propose = ([data]: Uint8Array[]): 'accepted' => {
      passed.push(new TextDecoder().decode(data));
      return 'accepted';
    };
    proposals.flush(term(1), 0, propose);
    proposals.flush(term(2), 0, propose);
    expect(passed).toEqual(['a']);
  });

  it('wait for a leader and keep their order', () => {
    const proposals = new Proposals(new FakeClock(), 1000);
    void add(proposals, 1, 'a');
    void add(proposals, 2, 'b');
    proposals.flush(term(1), 0, () => 'dropped');
    const passed: string[] = [];
    proposals.flush(term(2), 0, ([data]) => {
      passed.push(new TextDecoder().decode(data));
      return 'accepted';
    });
    expect(passed).toEqual(['a', 'b']);
  });

  it.each([
    [1, ['revoke', 'put']],
    [2, ['etcdserver: leader changed', 'put']],
  ])('of the leader of term 1 are not forwarded to another: term %i', (current, expected) => {
    const proposals = new Proposals(new FakeClock(), 1000);
    const seen: string[] = [];
    const done = { ok() {}, failed: (error) => seen.push(error.message) };
    proposals.add(1, bytes('revoke'), done, undefined, term(1));
    proposals.add(2, bytes('put'), done);
    proposals.flush(term(1), 0, () => 'dropped');
    proposals.flush(term(current), 0, ([data]) => {
      seen.push(new TextDecoder().decode(data));
      return 'accepted';
    });
    expect(seen).toEqual(expected);
  });

  it('complete once, when they are applied', async () => {
    const proposals = new Proposals(new FakeClock(), 1000);
    const seen = outcome(add(proposals, 1, 'a'));
    proposals.applied(1, ok(result));
    proposals.applied(1, ok(result));
    await settle();
    expect(seen.text).toBe('applied');
    expect(proposals.size).toBe(0);
  });

  it('from an earlier term fail with an unknown outcome once a later term is applied, while newer ones keep waiting', async () => {
    const proposals = new Proposals(new FakeClock(), 1000);
    const old = outcome(add(proposals, 1, 'old'));
    proposals.flush(term(1), 0, () => 'accepted');
    const young = outcome(add(proposals, 2, 'young'));
    proposals.flush(term(2), 0, () => 'accepted');
    const waiting = outcome(add(proposals, 3, 'waiting'));
    proposals.termApplied(term(2));
    await settle();
    expect([old.text, young.text, waiting.text]).toEqual(['etcdserver: leader changed', 'waits', 'waits']);
  });

  it('are not passed to Raft after they have timed out', async () => {
    const clock = new FakeClock();
    const proposals = new Proposals(clock, 1000);
    outcome(add(proposals, 1, 'expired'));
    await clock.advance(1251);
    void add(proposals, 2, 'b');
    const passed: Uint8Array[] = [];
    proposals.flush(term(1), 100, (batch) => {
      passed.push(...batch);
      return 'accepted';
    });
    expect(passed).toEqual([bytes('b')]);
  });

  it('time out', async () => {
    const clock = new FakeClock();
    const seen = outcome(add(new Proposals(clock, 1000), 1, 'a'));
    await clock.advance(1251);
    expect(seen.text).toBe('etcdserver: request timed out');
  });
});
