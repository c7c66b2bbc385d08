/** A program for pods and hosts that responds to probes, and sends probes when the test asks it to. */

export const probePorts = { http: 8080, udp: 5353, https: 8443 };

/**
 * - `GET /probe?protocol=&host=&port=&bytes=` sends that many bytes, and returns the response or the error code.
 * - Any other request, and any datagram, gets `NAME CLIENT_ADDRESS BYTES_RECEIVED` padded to the same size.
 * - With TLS_CERT, it is also an admission webhook, a conversion webhook and an aggregated API server.
 */
function probeProgram() {
  const { NAME, TLS_CERT: cert, TLS_KEY: key } = process.env;
  const [http, https, dgram, { buffer, json }] = ['http', 'https', 'dgram', 'stream/consumers'].map((name) =>
    process.getBuiltinModule(name),
  );
  const timeoutMillis = 1500;
  const describe = (client, { length }) => `${NAME} ${client} ${length}`.padEnd(length);
  const senders = {
    tcp: (host, port, body) =>
      new Promise((resolve, reject) => {
        const request = http.request({ host, port, method: 'POST', agent: false, timeout: timeoutMillis });
        request.on('response', (response) => resolve(buffer(response))).on('error', reject);
        request.on('timeout', () => request.destroy(new Error('timeout'))).end(body);
      }),
    udp: (host, port, body) =>
      new Promise((resolve, reject) => {
        const socket = dgram.createSocket('udp4').on('message', resolve).on('error', reject);
        socket.connect(port, host, () => socket.send(body));
        setTimeout(() => socket.close(() => reject(new Error('timeout'))), timeoutMillis);
      }),
  };
  const send = async ({ protocol, host, port, bytes }) => {
    const reply = await senders[protocol](host, Number(port), Buffer.alloc(Number(bytes)));
    return reply.length < Number(bytes) ? 'truncated' : String(reply).trim();
  };
  const extensionResponse = async (request) => {
    if (request.method === 'GET')
      return { kind: 'APIResourceList', resources: [], user: request.headers['x-remote-user'] };
    const { request: review, ...rest } = await json(request);
    const { uid, objects = [], desiredAPIVersion: apiVersion } = review;
    const convertedObjects = objects.map((object) => ({ ...object, apiVersion, convertedBy: NAME }));
    const status = { message: `denied by ${NAME}` };
    return {
      ...rest,
      response: { uid, allowed: false, status, convertedObjects, result: { status: 'Success' } },
    };
  };

  const udp = dgram.createSocket('udp4');
  udp.on('message', (body, { address, port }) => udp.send(describe(address, body), port, address)).bind(5353);
  if (cert) {
    const serve = async (request, response) => response.end(JSON.stringify(await extensionResponse(request)));
    https.createServer({ cert, key }, serve).listen(8443, '0.0.0.0');
  }
  const server = http.createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, 'http://probe');
    if (pathname !== '/probe')
      return response.end(describe(request.socket.remoteAddress, await buffer(request)));
    response.end(await send(Object.fromEntries(searchParams)).catch((error) => error.code ?? error.message));
  });
  server.listen(8080, '0.0.0.0', () => console.log('listening'));
}

/** The arguments of `node` that run the program. */
export const probeArguments = ['-e', `(${probeProgram})()`];
