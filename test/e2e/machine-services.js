/**
 * The servers that a developer runs on the machine in local-reach.test.ts. It prints a line when all of them listen.
 * Both nameservers resolve their one name to the address in the first argument.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import * as net from 'node:net';
import { json } from 'node:stream/consumers';

const address = process.argv[2].split('.').map(Number);

function resolve(query, knownName) {
  const labels = [];
  let end = 12;
  for (; query[end] > 0; end += query[end] + 1) labels.push(query.subarray(end + 1, end + 1 + query[end]));
  // A wildcard of a search domain must not capture the names that the cluster defines.
  const isWildcard = labels.length > 3 && labels.at(-1).toString() === 'test';
  const isKnown = isWildcard || labels.join('.') === knownName;
  const data = isWildcard ? [127, 0, 0, 99] : address;
  const hasAnswer = isKnown && query.readUInt16BE(end + 1) === 1;
  const header = [query[0], query[1], 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, Number(hasAnswer), 0, 0, 0, 0];
  const answer = hasAnswer ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...data] : [];
  return Buffer.from([...header, ...query.subarray(12, end + 5), ...answer]);
}

function nameserver(host, knownName) {
  const udp = createSocket(net.isIPv6(host) ? 'udp6' : 'udp4');
  udp.on('message', (query, from) => udp.send(resolve(query, knownName), from.port, from.address));
  const tcp = net.createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (frame) => {
        const response = resolve(frame.subarray(2), knownName);
        socket.end(Buffer.from([0, response.length, ...response]));
      }),
  );
  return [udp.bind(53, host), tcp.listen(53, host)];
}

async function denyAdmission(request, response) {
  const { apiVersion, kind, request: review } = await json(request);
  const verdict = {
    uid: review.uid,
    allowed: false,
    status: { message: `the machine denies ${review.name}` },
  };
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ apiVersion, kind, response: verdict }));
}

const tls = { cert: readFileSync('cert.pem'), key: readFileSync('key.pem') };
const servers = [
  ...nameserver('::1', 'git.corp.test'),
  ...nameserver('127.0.0.53', 'wiki.vpn.test'),
  https.createServer(tls, denyAdmission).listen(9443, '127.0.0.1'),
  http.createServer((_, response) => response.end('named\n')).listen(8080, '::1'),
  http.createServer((_, response) => response.end('private\n')).listen(8090, '127.0.0.1'),
  http
    .createServer(({ url }, response) =>
      response.writeHead(307, { location: `http://127.0.0.1:5000${url}` }).end(),
    )
    .listen(8081, '127.0.0.1'),
];
await Promise.all(servers.map((server) => once(server, 'listening')));
console.log('listening');
