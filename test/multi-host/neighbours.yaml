# The workloads of neighbours.ts. No namespace has a Pod Security label.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: Namespace
metadata: { name: logs }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: shop }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      nodeSelector: { kubernetes.io/hostname: h3 }
      securityContext: { runAsUser: 999, runAsGroup: 999, fsGroup: 999 }
      containers:
        - name: postgres
          image: drydock.test/postgres:1
          command:
            - sh
            - -ec
            - |
              initdb --no-locale --no-sync --username postgres --auth trust
              echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
              exec postgres -c listen_addresses='*' -c unix_socket_directories=/tmp -c log_statement=all
          env: [{ name: PGDATA, value: /data/postgres }]
          readinessProbe: { tcpSocket: { port: 5432 } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 500Mi } } }
---
apiVersion: v1
kind: Service
metadata: { name: db, namespace: shop }
spec: { type: LoadBalancer, loadBalancerIP: 10.77.0.101, selector: { app: db }, ports: [{ port: 5432 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: site, namespace: shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: site } }
  template:
    metadata: { labels: { app: site } }
    spec:
      containers:
        - name: nginx
          image: drydock.test/nginx:1
          command:
            - sh
            - -ec
            - |
              paths=$(for each in client_body proxy fastcgi uwsgi scgi; do echo "${each}_temp_path /tmp/$each;"; done)
              echo "user root; daemon off; pid /tmp/pid; events {}
                http { access_log /dev/stdout; $paths server { listen 80; return 200 site; } }" >/tmp/conf
              exec nginx -e /dev/stderr -c /tmp/conf
          readinessProbe: { httpGet: { port: 80 } }
---
apiVersion: v1
kind: Service
metadata: { name: site, namespace: shop }
spec: { type: LoadBalancer, loadBalancerIP: 10.77.0.101, selector: { app: site }, ports: [{ port: 80 }] }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: shipper, namespace: logs }
spec:
  selector: { matchLabels: { app: shipper } }
  template:
    metadata: { labels: { app: shipper } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: shipper
          image: drydock.test/nginx:1
          command: [sleep, '7777']
          volumeMounts: [{ name: logs, mountPath: /logs, readOnly: true }]
      volumes: [{ name: logs, hostPath: { path: /var/log } }]
