import { describe, expect, it, onTestFinished } from 'vitest';

import type { JsonMap } from '../../src/api/formats/json.ts';
import { specimenOf, specimens, type Specimen } from '../api/specimens/specimens.ts';
import { ApiServerProcess, type ApiServerOptions, type Flavour } from '../e2e/apiserver-process.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { shareOf } from '../thorough.ts';

const protobuf = 'application/vnd.kubernetes.protobuf';
const handovers: readonly (readonly [Flavour, Flavour, string])[] = [
  ['kubernetes', 'drydock', protobuf],
  ['drydock', 'kubernetes', protobuf],
  ['drydock', 'kubernetes', 'application/json'],
];

const widgets = '/apis/example.com/v1/namespaces/default/widgets';
const serviceWith = (name: string, spec: object): Specimen =>
  specimenOf(
    { apiVersion: 'v1', kind: 'Service', spec: { type: 'NodePort', ports: [{ port: 80 }], ...spec } },
    name,
  );
const [address, port] = [{ clusterIP: '10.96.0.80' }, { ports: [{ port: 80, nodePort: 30_080 }] }];
const gadgets = specimenOf(
  {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'gadgets', kind: 'Gadget' },
      conversion: {
        strategy: 'Webhook',
        webhook: { clientConfig: { url: 'https://localhost:1' }, conversionReviewVersions: ['v1'] },
      },
      versions: ['v1', 'v2'].map((name) => ({
        name,
        served: true,
        storage: name === 'v1',
        schema: { openAPIV3Schema: { type: 'object', description: name } },
        subresources: { status: {} },
        additionalPrinterColumns: [{ name: 'A', type: 'string', jsonPath: '.a' }],
      })),
    },
  },
  'gadgets.example.com',
);
const objects = [gadgets, serviceWith('holder', { ...address, ...port }), ...specimens];

describe('one store shared by both API servers', requires('kubernetes'), () => {
  it.each(shareOf(handovers, 2))(
    'data written by %s is read by %s (%s)',
    { timeout: 180_000 },
    async (writer, reader, mediaType) => {
      const optionsOf = (flavour: Flavour): ApiServerOptions => ({
        flavour,
        flags: [
          `--storage-media-type=${mediaType}`,
          '--disable-admission-plugins=ServiceAccount,ResourceQuota',
        ],
      });
      const server = await ApiServerProcess.start(optionsOf(writer));
      onTestFinished(() => server.close());
      const create = ({ collection, object }: Specimen): Promise<JsonMap> =>
        server.requestOk('POST', collection, object);
      for (const specimen of objects) await create(specimen);
      const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w' }, b: [1] };
      await eventually(
        'widgets are served',
        30_000,
        async () => (await server.request('POST', widgets, widget)).status === 201,
      );
      const paths = [`${widgets}/w`, ...objects.map(({ collection, name }) => `${collection}/${name}`)];
      const written = await Promise.all(paths.map((path) => server.requestOk('GET', path)));

      await server.replace(optionsOf(reader));
      for (const [index, path] of paths.entries()) {
        expect
          .soft(lastingPart(await server.requestOk('GET', path)), path)
          .toEqual(lastingPart(written[index]!));
      }
      await expect.soft(create(serviceWith('same-address', address))).rejects.toThrow('already allocated');
      await expect.soft(create(serviceWith('same-port', port))).rejects.toThrow('already allocated');
      await server.requestOk('DELETE', '/api/v1/namespaces/default/services/holder');
      await create(serviceWith('heir', { ...address, ...port }));
    },
  );
});

/** Drops the status of kinds whose status the API server maintains itself. */
function lastingPart(object: JsonMap): unknown {
  return /^(APIService|FlowSchema|CustomResourceDefinition)$/.test(String(object['kind']))
    ? [object['apiVersion'], object['spec']]
    : object;
}
