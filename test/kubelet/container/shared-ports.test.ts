/** Probes on the loopback network, where a process that listens on all addresses receives the connections of every pod. */
import { expect, it, onTestFinished } from 'vitest';

import { freePort } from '../../free-port.ts';
import { withKubelet } from '../kubelet-fixture.ts';
import { osWorld } from '../worlds.ts';

/** Serves HTTP and the gRPC health check, with the status SERVING. */
const server = `const [web, grpc, host] = process.argv.slice(1);
require('http').createServer((request, response) => response.end()).listen(web, host);
require('http2').createServer((request, response) => {
  response.setHeader('content-type', 'application/grpc');
  response.addTrailers({ 'grpc-status': 0 });
  response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
}).listen(grpc, host);`;

it('passes a probe only through a process of the pod itself', { timeout: 60_000 }, async () => {
  const world = await osWorld();
  onTestFinished(() => world.close());
  const [web, grpc, ownWeb, ownGrpc] = [
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
  ];
  const probesOf = (port, grpcPort) =>
    [{ tcpSocket: { port } }, { httpGet: { port } }, { grpc: { port: grpcPort } }].map((probe) => ({
      ...probe,
      periodSeconds: 0.1,
      timeoutSeconds: 10,
    }));
  const podOf = (probes, script) => ({
    spec: {
      containers: probes.map((readinessProbe, i) => ({
        name: `c${i}`,
        image: 'host',
        command: ['sh', '-c', i === 0 ? script : 'sleep 60', process.execPath, server],
        readinessProbe,
      })),
    },
  });
  await withKubelet(world, await freePort(), async ({ api, apply, status, until }) => {
    const readiness = (name) =>
      status(name)
        ?.containerStatuses?.map(({ ready }) => ready)
        .join();
    // The subshell leaves an orphan, which only its process group identifies.
    apply(
      'good',
      { does: 'run' },
      podOf(probesOf(web, grpc), `(env -i "$0" -e "$1" ${web} ${grpc} 0.0.0.0 &); sleep 60`),
    );
    apply(
      'exact',
      { does: 'run' },
      podOf(probesOf(ownWeb, ownGrpc), `"$0" -e "$1" ${ownWeb} ${ownGrpc} $POD_IP`),
    );
    await until('both are ready', () =>
      ['good', 'exact'].every((name) => readiness(name) === 'true,true,true'),
    );

    apply('broken', { does: 'run' }, podOf(probesOf(web, grpc), 'sleep 60'));
    const failures = () =>
      api
        .list('events')
        .filter(
          ({ involvedObject, message }) =>
            involvedObject.name === 'broken' && /outside the pod/.test(message),
        );
    await until('the failures', () => failures().length >= 2 || readiness('broken')?.includes('true'));
    await world.platform.clock.sleep(300);
    expect(readiness('broken')).toBe('false,false,false');
  });
});
