# HAProxy, and a Flask application that loads for six seconds after it listens, and counts in Redis.
apiVersion: v1
kind: ConfigMap
metadata: {name: proxy}
data:
  haproxy.cfg: |
    defaults
      mode http
      timeout connect 1s
      timeout client 10s
      timeout server 3s
    listen counter
      bind :8080
      monitor-uri /healthz
      server app app:8000
---
apiVersion: v1
kind: ConfigMap
metadata: {name: app}
data:
  counter.py: |
    import time, flask, redis
    time.sleep(6)
    app = flask.Flask(__name__)
    store = redis.Redis('store', socket_timeout=0.5, socket_connect_timeout=0.5)
    app.add_url_rule('/', 'count', lambda: str(store.incr('hits')))
    app.add_url_rule('/healthz', 'health', lambda: 'ok')
---
{apiVersion: v1, kind: Service, metadata: {name: proxy}, spec: {selector: {app: proxy}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: app}, spec: {selector: {app: app}, ports: [{port: 8000}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: store}, spec: {selector: {app: store}, ports: [{port: 6379}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: store}
spec:
  replicas: 1
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: store
          image: 'counter:1'
          command: [redis-server, --protected-mode, 'no', --save, '']
          ports: [{containerPort: 6379}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  replicas: 2
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: app
          image: 'counter:1'
          command: [gunicorn, --chdir, /config, --threads, '16', --bind, '0.0.0.0:8000', 'counter:app']
          ports: [{containerPort: 8000}]
          readinessProbe: {httpGet: {path: /healthz, port: 8000}, periodSeconds: 1, timeoutSeconds: 2}
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: app}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: proxy}
spec:
  replicas: 2
  selector: {matchLabels: {app: proxy}}
  template:
    metadata: {labels: {app: proxy}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: proxy
          image: 'counter:1'
          command: [haproxy, -W, -db, -f, /config/haproxy.cfg]
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 2}
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: proxy}}]
