const net = require('node:net');

setInterval(() => {
  const socket = net.connect(process.argv[2], process.argv[1]);
  const startedAt = Date.now();
  const end = (isOk) => console.log(JSON.stringify({ startedAt, endedAt: Date.now(), isOk }));
  socket.on('connect', () => (end(true), socket.resetAndDestroy())).on('error', () => end(false));
  setTimeout(() => setImmediate(() => socket.connecting && socket.destroy(new Error())), 900);
}, 100);
