process.on('disconnect', () => process.exit(0));
process.on('message', ({ id, protocol, host, port, timeoutMillis, text, bytesMin }) => {
  const fail = ({ code, message }) => process.send({ id, error: { code, message } });
  if (protocol === 'udp') {
    const socket = require('node:dgram').createSocket('udp4').on('error', fail);
    return socket.bind(port, host, () => process.send({ id }, socket, () => socket.close()));
  }
  if (protocol === 'listen') {
    const server = require('node:net')
      .createServer((early) => early.resetAndDestroy())
      .on('error', fail);
    return server.listen(port, host, () => process.send({ id }, server, () => server.close()));
  }
  const socket = require('node:net').connect({ host, port, noDelay: true }).pause();
  const timeout = { code: 'ETIMEDOUT', message: 'no response within ' + timeoutMillis + ' ms' };
  const timer = setTimeout(() => socket.destroy(timeout), timeoutMillis);
  const failToConnect = (error) => (clearTimeout(timer), fail(error));
  socket.on('error', failToConnect).on('connect', () => {
    if (protocol === 'tcp') return (clearTimeout(timer), process.send({ id }, socket));
    const response = { head: '' };
    socket.off('error', failToConnect).on('error', ({ message }) => (response.error = message));
    socket.on('close', () => (clearTimeout(timer), process.send({ id, response })));
    if (bytesMin === 0) return socket.destroy();
    socket.on('data', (bytes) => {
      response.head += bytes.toString('latin1', 0, bytesMin - response.head.length);
      if (response.head.length === bytesMin) socket.destroy();
    });
    socket.resume().write(text);
  });
});
