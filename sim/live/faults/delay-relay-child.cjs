const { address, port, vxlanPort } = JSON.parse(process.argv[1]);
/** Packets are dropped while the relay holds this much. */
const heldBytesMax = 128 * 1024 * 1024;
const vxlanHeaderBytes = 8;

const lines = new Map();
let heldBytes = 0;
const socket = require('node:dgram').createSocket({
  type: 'udp4',
  recvBufferSize: 1 << 24,
  sendBufferSize: 1 << 24,
});
const flush = (line) => {
  while (line.first !== undefined && line.first.due <= performance.now()) {
    heldBytes -= line.first.packet.length;
    socket.send(line.first.packet, vxlanPort, address, () => {});
    line.first = line.first.next;
  }
  if (line.first !== undefined) setTimeout(flush, line.first.due - performance.now(), line);
};
socket.on('message', (packet) => {
  const [line, now] = [lines.get(packet.readUIntBE(4, 3)), performance.now()];
  if (line === undefined || heldBytes > heldBytesMax) return;
  const { low, high, millisPerByte, queueBytes } = line;
  if (millisPerByte > 0 && line.busyUntil - now > queueBytes * millisPerByte) return;
  line.busyUntil = Math.max(line.busyUntil, now) + (packet.length - vxlanHeaderBytes) * millisPerByte;
  const held = { packet, due: line.busyUntil + low + Math.random() * (high - low) };
  heldBytes += packet.length;
  if (line.first !== undefined) return void (line.last = line.last.next = held);
  line.first = line.last = held;
  flush(line);
});
socket.bind(port, () => {
  console.log();
  require('node:readline')
    .createInterface(process.stdin)
    .on('close', process.exit)
    .on('line', (text) => {
      const settings = JSON.parse(text);
      lines.set(settings.id, Object.assign(lines.get(settings.id) ?? {}, settings, { busyUntil: 0 }));
    });
});
