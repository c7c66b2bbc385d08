import('node:worker_threads').then(async ({ workerData: { documents, port } }) => {
  const server = (await import('node:http')).createServer(({ url }, response) => {
    const document = documents.get(url.split('?')[0]);
    response
      .writeHead(document ? 200 : 404, { 'content-type': 'application/json' })
      .end(JSON.stringify(document));
  });
  server.listen(0, '127.0.0.1', () => {
    Atomics.store(port, 0, server.address().port);
    Atomics.notify(port, 0);
  });
});
