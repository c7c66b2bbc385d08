const [protocol, host, port] = process.argv.slice(1);
const socket =
  protocol === 'tcp'
    ? require('node:net').createServer().listen(Number(port), host)
    : require('node:dgram')
        .createSocket(host.includes(':') ? 'udp6' : 'udp4')
        .bind(Number(port), host);
socket.on('listening', () => process.send('bound', socket, () => process.exit(0)));
socket.on('error', (error) => {
  console.error(error.message);
  process.exit(1);
});
