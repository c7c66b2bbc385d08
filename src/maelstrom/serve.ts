import { join } from 'node:path';

import { LocalEtcdClient } from '../etcd/client/local-client.ts';
import { Member } from '../etcd/member/member.ts';
import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { LmdbBackends } from '../host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../platform/os/os-platform.ts';
import { MaelstromLinks } from './links.ts';
import { errorCodes, type Envelope, MaelstromError, MaelstromNode } from './node.ts';
import { handleRequest } from './workloads.ts';

const peerPort = 2380;

/** Runs a store member as a Maelstrom node on standard input and output, until the input ends. */
export async function serveMaelstrom(directory: string): Promise<void> {
  const node = new MaelstromNode(process.stdin, process.stdout);
  const early: Envelope[] = [];
  let handle = (message: Envelope): void => void early.push(message);
  const { nodeId, nodeIds } = await node.initialized((message) => handle(message));
  const os = createOsPlatform({ hostname: nodeId, logger: new ConsoleLogger({ level: 'warn' }) });
  const links = new MaelstromLinks(nodeId, os.clock, (dest, body) => node.send(dest, body));
  const platform = { ...os, network: { ...os.network, links } };
  let etcd: LocalEtcdClient | undefined;
  handle = (message) => {
    if (message.body.type === 'link') links.receive(message);
    else void respond(node, message, etcd);
  };
  for (const message of early) handle(message);
  const member = await Member.start(platform, {
    name: nodeId,
    cluster: {
      token: 'maelstrom',
      members: nodeIds.map((name) => ({ name, peerAddress: { host: name, port: peerPort } })),
    },
    dataDirectory: join(directory, nodeId),
    backends: new LmdbBackends(),
    tickMillis: 50,
    requestTimeoutMillis: 4000,
  });
  etcd = new LocalEtcdClient(member);
  const failure = await Promise.race([node.ended, member.failed]);
  await member.stop();
  if (failure !== undefined) throw failure;
}

async function respond(
  node: MaelstromNode,
  message: Envelope,
  etcd: LocalEtcdClient | undefined,
): Promise<void> {
  try {
    if (etcd === undefined)
      throw new MaelstromError(errorCodes.temporarilyUnavailable, 'the member is starting');
    const body = await handleRequest(etcd, message.body);
    if (body !== undefined) node.reply(message, body);
    // Ignore replies to this node's own messages. Any other request type is unsupported.
    else if (message.body.in_reply_to === undefined)
      throw new MaelstromError(errorCodes.notSupported, `unsupported message type ${message.body.type}`);
  } catch (error) {
    if (!(error instanceof MaelstromError)) throw error;
    node.reply(message, { type: 'error', code: error.code, text: error.message });
  }
}
