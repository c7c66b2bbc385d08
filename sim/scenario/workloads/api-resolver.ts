import { must } from '../../../src/base/assert.ts';
import { services } from '../../../src/client/resources.ts';
import { serviceBlockDefault } from '../../../src/cluster/settings.ts';
import { readAddresses, recordTypes, writeQuery } from '../../../src/dns/dns-message.ts';
import { framed, FrameReader } from '../../../src/dns/frames.ts';
import { AddressBlock } from '../../../src/kubelet/network/address-block.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { FactSink } from '../../cluster/observations.ts';
import { ignoreExpectedErrors } from './api-errors.ts';
import type { WorkloadContext } from './workload.ts';

const server = { host: new AddressBlock(serviceBlockDefault).at(10), port: 53 };
const queryMillis = 200;
const queriesPerList = 15;
const serverFailure = 2;

/** Queries the DNS servers of random nodes for the addresses of Services, including deleted ones. */
export async function runResolver({ clock, random }: Platform, context: WorkloadContext): Promise<void> {
  const names = new Set(['kubernetes.default']);
  for (let round = 1; !context.stopped(); round++) {
    await clock.sleep(queryMillis);
    if (round % queriesPerList === 0)
      await ignoreExpectedErrors(async () => {
        const { items } = await must(context.apiClient).resource(services).list();
        for (const { metadata } of items) names.add(`${metadata.name}.${metadata.namespace}`);
      });
    const { agents = [] } = context;
    const node = agents[Math.floor(random.float() * agents.length)];
    const name = [...names][random.integer(names.size)]!;
    node?.runTask('dns query', () => ignoreExpectedErrors(() => resolve(node.platform, name, context.bus)));
  }
}

async function resolve({ network, hostname: node }: Platform, service: string, bus: FactSink): Promise<void> {
  const frames = new FrameReader();
  const received = Promise.withResolvers<Uint8Array | undefined>();
  const end = (): void => received.resolve(undefined);
  const stream = await network.streams.connect(server, {
    data: (bytes) => frames.push(bytes).forEach((message) => received.resolve(message)),
    drained: () => {},
    ended: end,
    closed: end,
  });
  const query = { node, service };
  bus.emit({ type: 'dns-queried', query });
  stream.write(framed(writeQuery(1, `${service}.svc.cluster.local`, recordTypes.A)));
  const response = await received.promise;
  stream.destroy();
  if (response === undefined) return;
  const addresses = must(readAddresses(response), 'a DNS response must be well-formed').flatMap((record) =>
    record.type === 'A' ? [record.data] : [],
  );
  bus.emit({
    type: 'dns-answered',
    query,
    addresses: (response[3]! & 0xf) === serverFailure ? undefined : addresses,
  });
}
