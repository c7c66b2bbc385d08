const { parentPort, workerData } = require('node:worker_threads');
const bcrypt = import(workerData);
parentPort.on('message', ({ id, password, salt }) => {
  bcrypt
    .then(({ hashSync }) => hashSync(password, salt))
    .then(
      (hash) => parentPort.postMessage({ id, hash }),
      (error) => parentPort.postMessage({ id, error: String(error.message) }),
    );
});
