/**
 * This directory describes etcd's messages and services as tables (api/etcdserverpb/*.proto and related
 * files). Types, codecs, the gateway's JSON and the reflection descriptors are derived from them.
 *
 * It contains no semantics. Frequent messages have hand-written codecs in etcd/wire/, which tests compare
 * with these.
 */

import type { ServiceType } from '../../grpc/message-type.ts';

import { election, lock } from './concurrency.ts';
import { health } from './health.ts';
import { reflectionV1, reflectionV1Alpha } from './reflection.ts';
import { auth, cluster, kv, lease, maintenance, watch } from './rpc.ts';

/** Every gRPC service of a member. */
export const services: readonly ServiceType[] = [
  kv,
  watch,
  lease,
  cluster,
  maintenance,
  auth,
  lock,
  election,
  health,
  reflectionV1.service,
  reflectionV1Alpha.service,
];
