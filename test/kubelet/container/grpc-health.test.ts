import { Server, ServerCredentials } from '@grpc/grpc-js';
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import { expect, it } from 'vitest';

import { runProbe } from '../../../src/kubelet/container/probe.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { podOf } from '../objects.ts';
import { silent } from '../worlds.ts';

const asIs = (bytes: Buffer): Buffer => bytes;

it('probes the gRPC health service', async () => {
  const server = new Server();
  const method = {
    path: '/grpc.health.v1.Health/Check',
    requestStream: false,
    responseStream: false,
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  } as const;
  // The field `status`: 1 SERVING for the server as a whole, 2 NOT_SERVING for one of its services.
  const check = ({ request }: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>): void =>
    respond(null, Buffer.from([0x08, request.length === 0 ? 1 : 2]));
  server.addService({ check: method }, { check });
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  const platform = createOsPlatform({ hostname: 'local', logger: silent });
  const container = podOf().spec.containers[0]!;
  const run = () => Promise.reject(new Error('a gRPC probe must not run a command'));
  const probe = (grpc: { port: number; service?: string }) =>
    runProbe(platform, { grpc, timeoutSeconds: 5 }, { container, podIP: '127.0.0.1', run });
  try {
    expect((await probe({ port })).outcome).toBe('success');
    expect(await probe({ port, service: 'db' })).toEqual({
      outcome: 'failure',
      message: 'service unhealthy (responded with "NOT_SERVING")',
    });
  } finally {
    server.forceShutdown();
  }
  expect((await probe({ port })).outcome).toBe('failure');
});
