# A web server that reports what its pod has. Its UID is that of the host's first user.
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts}
data:
  serve: |
    # The files in memory are written by the init container, so that a restart of this one cannot hide their loss.
    trap 'sleep 6; nslookup -type=a kubernetes.default.svc.cluster.local >/data/last-lookup 2>&1; exit' TERM
    cat /proc/sys/kernel/random/uuid >/tmp/container
    httpd -f -p 8080 -h /www &
    wait
  report: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    for file in /secret/password /memory/file /disk/file /dev/shm/file /data/file /sub-path /tmp/container \
      /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory.swap.max /sys/fs/cgroup/cpu.max /proc/self/attr/current; do
      echo "$file=$(cat $file)"
    done
    echo "token=$(head -c 3 /var/run/secrets/kubernetes.io/serviceaccount/token)"
    echo "seccomp=$(awk '/^Seccomp:/ { print $2 }' /proc/self/status)"
    echo "api=$(nc -w 2 "$KUBERNETES_SERVICE_HOST" 443 -e true && echo connected)"
    echo "allowed=$(timeout 5 wget -qO- http://peer:8080/hostname)"
    echo "denied=$(timeout 1 wget -qO- http://peer:8081/hostname)"
---
apiVersion: v1
kind: Secret
metadata: {name: web}
stringData: {password: example}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 8080, nodePort: 30080}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: {type: RuntimeDefault}}
      initContainers:
        - name: write
          image: 127.0.0.1:5000/busybox:1
          command: [sh, -c, echo written | tee /memory/file /disk/file /dev/shm/file]
          volumeMounts: [{name: memory, mountPath: /memory}, {name: disk, mountPath: /disk}]
      containers:
        - name: web
          image: 127.0.0.1:5000/busybox:1
          command: [sh, /www/cgi-bin/serve]
          resources: {requests: {cpu: 100m}, limits: {cpu: 500m, memory: 64Mi}}
          volumeMounts:
            - {name: scripts, mountPath: /www/cgi-bin}
            - {name: secret, mountPath: /secret}
            - {name: secret, mountPath: /sub-path, subPath: password}
            - {name: memory, mountPath: /memory}
            - {name: disk, mountPath: /disk}
            - {name: data, mountPath: /data}
      volumes:
        - {name: scripts, configMap: {name: scripts, defaultMode: 493}}
        - {name: secret, secret: {secretName: web}}
        - {name: memory, emptyDir: {medium: Memory}}
        - {name: disk, emptyDir: {}}
        - {name: data, persistentVolumeClaim: {claimName: data}}
---
# A second pod serves two ports, of which a NetworkPolicy allows one.
apiVersion: v1
kind: Service
metadata: {name: peer}
spec: {selector: {app: peer}, ports: [{name: allowed, port: 8080}, {name: denied, port: 8081}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: peer}
spec: {podSelector: {matchLabels: {app: peer}}, ingress: [{ports: [{port: 8080}]}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: peer}
spec:
  selector: {matchLabels: {app: peer}}
  template:
    metadata: {labels: {app: peer}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: peer
          image: 127.0.0.1:5000/busybox:1
          command: [sh, -c, httpd -p 8081 -h /etc && exec httpd -f -p 8080 -h /etc]
