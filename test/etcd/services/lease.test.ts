import { expect, test } from 'vitest';

import * as pb from '../../../src/etcd/proto/rpc.ts';
import { TestServices, settled } from './single-member.ts';

const grant = [pb.LeaseGrantRequest, pb.LeaseGrantResponse] as const;

test('renewals wait while the client is not reading, and complete in order once it does', async () => {
  const services = new TestServices();
  for (const ID of [1n, 2n]) await services.call('/etcdserverpb.Lease/LeaseGrant', grant, { ID, TTL: 60 });
  const call = services.open('/etcdserverpb.Lease/LeaseKeepAlive', pb.LeaseKeepAliveRequest, []);
  const ids = (): bigint[] => call.decoded(pb.LeaseKeepAliveResponse).map(({ ID }) => ID);
  const renew = (ID: bigint): void => call.send(pb.LeaseKeepAliveRequest.encode({ ID }));
  call.full = true;
  for (let i = 0; i < 3; i++) for (const ID of [1n, 2n]) renew(ID);
  await settled();
  expect(ids()).toEqual([1n]);
  call.halfClose();
  call.drained();
  await settled();
  expect(ids()).toEqual([1n, 2n]);
  expect(call.status).toBeUndefined();
  call.full = false;
  call.drained();
  await call.ended;
  expect(ids()).toEqual([1n, 2n, 1n, 2n, 1n, 2n]);
});

test('a stream with too many queued renewals is rejected', async () => {
  const services = new TestServices();
  const call = services.open('/etcdserverpb.Lease/LeaseKeepAlive', pb.LeaseKeepAliveRequest, []);
  call.full = true;
  for (let i = 0; i < 10_050; i++) call.send(pb.LeaseKeepAliveRequest.encode({ ID: 1n }));
  await expect(call.ended).rejects.toThrow('etcdserver: too many requests');
  expect(call.messages.length).toBeLessThan(2);
});
