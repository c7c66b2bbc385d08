# nginx, and a Node.js API that needs PostgreSQL and can do without its Redis cache.
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  nginx.conf: |
    daemon off; pid /tmp/pid; error_log stderr; events {}
    http {
      access_log off;
      client_body_temp_path /tmp; proxy_temp_path /tmp; fastcgi_temp_path /tmp; uwsgi_temp_path /tmp; scgi_temp_path /tmp;
      server { listen 8080; location / { proxy_pass http://api:8080; } location /healthz { return 200; } }
    }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: api}
data:
  api.js: |
    const pool = new (require('pg').Pool)({ host: 'db', user: 'app', database: 'postgres', connectionTimeoutMillis: 2000 });
    pool.on('error', () => {});
    const count = () => new Promise((done) => {
      const socket = require('net').connect(6379, 'cache').setTimeout(200, () => socket.destroy());
      socket.on('error', () => {}).on('close', done).on('data', () => socket.destroy()).write('INCR hits\r\n');
    });
    const server = require('http').createServer(async ({ url }, response) => {
      try {
        if (url !== '/livez') await pool.query('select 1');
        if (url === '/api') await count();
      } catch {
        response.statusCode = 503;
      }
      response.end();
    }).listen(8080);
    process.on('SIGTERM', () => server.close(() => process.exit()));
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: api}, spec: {selector: {app: api}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 5432}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: cache}, spec: {selector: {app: cache}, ports: [{port: 6379}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  replicas: 1
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: cache
          image: 'shop:1'
          command: [redis-server, --protected-mode, 'no', --save, '']
          ports: [{containerPort: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 1
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: db
          image: 'shop:1'
          env: [{name: PGDATA, value: /data/pg}]
          command:
            - sh
            - -ec
            - |
              [ -f $PGDATA/PG_VERSION ] || { initdb -A trust -N; echo 'host all all all trust' >>$PGDATA/pg_hba.conf; }
              chmod 700 $PGDATA; exec postgres -c 'listen_addresses=*' -k /tmp
          lifecycle: {preStop: {exec: {command: [pg_ctl, stop, -m, fast]}}}
          readinessProbe: {exec: {command: [pg_isready, -h, 127.0.0.1]}, periodSeconds: 3, timeoutSeconds: 5}
          ports: [{containerPort: 5432}]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  replicas: 2
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: api
          image: 'shop:1'
          command: [node, /config/api.js]
          env: [{name: NODE_PATH, value: /usr/share/nodejs}]
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /readyz, port: 8080}, periodSeconds: 1, timeoutSeconds: 3}
          livenessProbe: {httpGet: {path: /livez, port: 8080}, timeoutSeconds: 5, initialDelaySeconds: 10}
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: api}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: web
          image: 'shop:1'
          command: [nginx, -e, stderr, -c, /config/nginx.conf]
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 3}
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: web}}]
