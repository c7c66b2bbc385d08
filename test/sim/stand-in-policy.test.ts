import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { installStandIns } from '../../sim/live/stand-in/admission-policy.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { Harness, pods, type Json } from '../apiserver/harness.ts';

/** Returns a function that admits a pod's spec under the policy for these images. */
async function install(images: readonly string[], hasTraefik: boolean) {
  const harness = await Harness.start();
  const request = (_server, { method, path, headers, body }) =>
    harness.respond(method, path, undefined, { headers, raw: body });
  const client = createApiClient(
    { ...harness.platform, network: { http: { request } } },
    { servers: [{ host: 's', port: 1 }], tls: 'mutual', userAgent: 'test' },
  );
  while (!(await installStandIns([client], images, hasTraefik))) await setImmediate();
  return async (spec: Json): Promise<Json> =>
    (await harness.must('POST', `${pods}?dryRun=All`, { metadata: { name: 'p' }, spec })).spec;
}

const namesOf = (items: Json[]) => items.map(({ name }) => name);

it('runs the stand-in in place of the selected images only', async () => {
  const admit = await install([String.raw`^shop/\w+:1$`, '^host$'], false);
  const others = [
    { name: 'db', image: 'db' },
    { name: 'tool', image: 'host' },
  ];
  const untouched = await admit({ containers: others });
  expect(untouched.volumes).toBeUndefined();
  const { initContainers, containers, volumes } = await admit({
    volumes: [{ name: 'own', emptyDir: {} }],
    initContainers: [{ name: 'init', image: 'shop/init:1' }],
    containers: [
      ...others,
      {
        name: 'web',
        image: 'shop/web:1',
        env: [{ name: 'OWN', value: '1' }],
        volumeMounts: [{ name: 'own', mountPath: '/own' }],
      },
    ],
  });
  expect(containers.slice(0, 2)).toEqual(untouched.containers);
  expect(initContainers[0]).toMatchObject({ image: 'host', args: [expect.any(String), 'shop/init:1'] });
  expect(containers[2]).toMatchObject({
    image: 'host',
    workingDir: '/',
    command: ['/drydock-node', '--disable-sigusr1', '/drydock-stand-in.mjs'],
    args: ['/drydock-orders/$(DRYDOCK_POD_UID)-web.json', 'shop/web:1'],
  });
  expect(namesOf(containers[2].env)).toEqual(['OWN', 'DRYDOCK_POD_UID', 'HOME']);
  expect(namesOf(containers[2].volumeMounts)).toEqual(namesOf(volumes));
  expect(containers[2].volumeMounts[1].mountPath).toBe('/drydock-node');
  expect(volumes[1].hostPath.path).toBe(process.execPath);
});

it.each([
  [true, '/drydock-traefik', '--own'],
  [false, '/drydock-stand-in.mjs', 'traefik:3'],
])("replaces Traefik by the machine's own if it has one (%s)", async (hasTraefik, program, argument) => {
  const admit = await install(['traefik'], hasTraefik);
  const [{ command, args }] = (
    await admit({ containers: [{ name: 'c', image: 'traefik:3', args: ['--own'] }] })
  ).containers;
  expect([command.at(-1), args.at(-1)]).toEqual([program, argument]);
});

it('marks plain HTTP probes, keeps TCP probes, and lets all others succeed', async () => {
  const admit = await install(['web'], false);
  const [own, marked] = [
    { name: 'own', value: '1' },
    (value: string) => ({ name: 'x-drydock-probe', value }),
  ];
  const { containers } = await admit({
    containers: [
      {
        name: 'a',
        image: 'web',
        startupProbe: { tcpSocket: { port: 80 } },
        readinessProbe: { httpGet: { port: 80 } },
        livenessProbe: { httpGet: { port: 80, httpHeaders: [own] } },
      },
      {
        name: 'b',
        image: 'web',
        startupProbe: { grpc: { port: 80 } },
        readinessProbe: { httpGet: { port: 80, scheme: 'HTTPS' } },
        livenessProbe: { exec: { command: ['check'] } },
      },
    ],
  });
  expect(containers[0]).toMatchObject({
    startupProbe: { tcpSocket: { port: 80 } },
    readinessProbe: { httpGet: { httpHeaders: [marked('readiness')] } },
    livenessProbe: { httpGet: { httpHeaders: [own, marked('liveness')] } },
  });
  for (const kind of ['startup', 'readiness', 'liveness'])
    expect(containers[1][`${kind}Probe`].exec).toEqual({ command: ['true'] });
});
