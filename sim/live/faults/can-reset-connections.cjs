const net = require('node:net');
net
  .createServer((socket) => socket.on('error', () => {}))
  .listen(1, '127.0.0.1', () =>
    net
      .connect(1, '127.0.0.1', () => {
        const listed = () =>
          require('node:child_process').execSync('ss --kill --tcp --no-header state established').length;
        listed();
        if (listed() === 0) process.exit(0);
        console.error('the kernel cannot close the sockets of other processes');
        process.exit(1);
      })
      .on('error', () => {}),
  );
