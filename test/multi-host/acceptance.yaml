# The workloads of acceptance.ts. Clients run on h2 and servers on h3, so that all traffic crosses hosts.
apiVersion: v1
kind: ConfigMap
metadata: { name: nginx }
data:
  nginx.conf: |
    daemon off;
    pid /tmp/nginx.pid;
    error_log /dev/stderr notice;
    events {}
    http {
      access_log /dev/stdout;
      client_body_temp_path /tmp/body;
      proxy_temp_path /tmp/proxy;
      fastcgi_temp_path /tmp/fastcgi;
      uwsgi_temp_path /tmp/uwsgi;
      scgi_temp_path /tmp/scgi;
      resolver kube-dns.kube-system.svc.cluster.local ipv6=off;
      server {
        listen 80;
        location / { return 200 "nginx serves $host"; }
        # With a variable, nginx resolves the name through the resolver above.
        location /by-name {
          set $service nginx.default.svc.cluster.local;
          proxy_pass http://$service/;
        }
      }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: nginx }
spec:
  selector: { matchLabels: { app: nginx } }
  template:
    metadata: { labels: { app: nginx } }
    spec:
      nodeSelector: { kubernetes.io/hostname: h3 }
      securityContext: { runAsUser: 101, runAsNonRoot: true }
      containers:
        - name: nginx
          image: drydock.test/nginx:1
          command: [nginx, -e, /dev/stderr, -c, /config/nginx.conf]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 10 }
          ports: [{ containerPort: 80, hostIP: 127.0.0.1, hostPort: 8080 }]
          resources: { limits: { memory: 128Mi } }
          volumeMounts: [{ name: config, mountPath: /config }]
      volumes: [{ name: config, configMap: { name: nginx } }]
---
apiVersion: v1
kind: Service
metadata: { name: nginx }
spec:
  selector: { app: nginx }
  ports: [{ port: 80 }]
---
apiVersion: v1
kind: Secret
metadata: { name: postgres }
stringData: { PGPASSWORD: only-for-this-test }
---
apiVersion: v1
kind: Service
metadata: { name: postgres }
spec:
  clusterIP: None
  selector: { app: postgres }
  ports: [{ port: 5432 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: postgres }
spec:
  serviceName: postgres
  selector: { matchLabels: { app: postgres } }
  template:
    metadata: { labels: { app: postgres } }
    spec:
      nodeSelector: { kubernetes.io/hostname: h3 }
      securityContext:
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        sysctls: [{ name: net.ipv4.ip_unprivileged_port_start, value: '1024' }]
      containers:
        - name: postgres
          image: drydock.test/postgres:1
          command:
            - sh
            - -ec
            - |
              if [ ! -e "$PGDATA/PG_VERSION" ]; then
                initdb --no-locale --no-sync --pwfile=/secret/PGPASSWORD --auth-local=peer --auth-host=scram-sha-256
                echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
              fi
              # fsGroup makes the files group-writable whenever the volume is mounted, which PostgreSQL
              # rejects.
              chmod 700 "$PGDATA"
              exec postgres -c listen_addresses='*' -c unix_socket_directories=/tmp
          env: [{ name: PGDATA, value: /data/postgres }]
          readinessProbe: { exec: { command: [pg_isready, -h, /tmp] }, periodSeconds: 2, timeoutSeconds: 10 }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret }
      volumes: [{ name: secret, secret: { secretName: postgres, defaultMode: 288 } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
# Each run inserts the name of its pod and prints all rows.
apiVersion: batch/v1
kind: CronJob
metadata: { name: visit }
spec:
  schedule: '* * * * *'
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 100
  jobTemplate:
    spec:
      template:
        metadata: { labels: { app: visit } }
        spec:
          nodeSelector: { kubernetes.io/hostname: h2 }
          restartPolicy: Never
          securityContext: { runAsUser: 999, runAsNonRoot: true }
          containers:
            - name: psql
              image: drydock.test/postgres:1
              command:
                - sh
                - -ec
                - |
                  until pg_isready -q; do sleep 1; done
                  psql -qAt -v ON_ERROR_STOP=1 -c 'SET client_min_messages = error' \
                    -c 'CREATE TABLE IF NOT EXISTS visits (pod text)' \
                    -c "INSERT INTO visits VALUES ('$POD')" -c 'SELECT pod FROM visits'
              env:
                - { name: PGHOST, value: postgres-0.postgres }
                - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
              envFrom: [{ secretRef: { name: postgres } }]
