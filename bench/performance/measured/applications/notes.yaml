# One PHP server that writes to SQLite on a claim, and needs memcached for its sessions.
apiVersion: v1
kind: ConfigMap
metadata: {name: notes}
data:
  index.php: |
    <?php
    if ($_SERVER['REQUEST_URI'] === '/healthz') exit;
    http_response_code(500);
    $sessions = @fsockopen('sessions', 11211, timeout: 0.5) or exit;
    fwrite($sessions, "get user\r\n");
    fgets($sessions) or exit;
    $db = new PDO('sqlite:/data/notes.db');
    $db->exec("pragma synchronous = off; create table if not exists notes (text); insert into notes values ('note')");
    http_response_code(200);
---
{apiVersion: v1, kind: Service, metadata: {name: notes}, spec: {selector: {app: notes}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: sessions}, spec: {selector: {app: sessions}, ports: [{port: 11211}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sessions}
spec:
  replicas: 1
  selector: {matchLabels: {app: sessions}}
  template:
    metadata: {labels: {app: sessions}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: sessions
          image: 'notes:1'
          command: [memcached]
          ports: [{containerPort: 11211}]
          readinessProbe: {tcpSocket: {port: 11211}, periodSeconds: 2}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: notes}
spec:
  replicas: 1
  serviceName: notes
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      terminationGracePeriodSeconds: 8
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: notes
          image: 'notes:1'
          env: [{name: PHP_CLI_SERVER_WORKERS, value: '4'}]
          command: [php8.4, -d, extension=pdo, -d, extension=pdo_sqlite, -q, -S, '0.0.0.0:8080', /config/index.php]
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 5}
          volumeMounts: [{name: config, mountPath: /config}, {name: data, mountPath: /data}]
      volumes: [{name: config, configMap: {name: notes}}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}
