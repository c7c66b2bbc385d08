apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis}
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  serviceName: redis
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: redis}}}
      volumes: [{name: data, emptyDir: {}}]
      containers:
        - name: redis
          image: {{ .Values.image }}
          workingDir: /data
          volumeMounts: [{name: data, mountPath: /data}]
          command:
            - sh
            - -c
            - |
              [ "$HOSTNAME" = redis-0 ] || set -- --replicaof redis-0.redis 6379
              exec redis-server --protected-mode no --repl-diskless-sync-delay 0 \
                --min-replicas-to-write {{ .Values.minReplicas }} --min-replicas-max-lag 1 "$@"
        - name: sentinel
          image: {{ .Values.image }}
          workingDir: /data
          volumeMounts: [{name: data, mountPath: /data}]
          command:
            - sh
            - -c
            - |
              until redis-cli -h redis-0.redis info replication | grep -q 'slave1.*online'; do sleep 0.2; done
              cat >sentinel.conf <<END
              sentinel resolve-hostnames yes
              sentinel monitor main redis-0.redis 6379 2
              sentinel down-after-milliseconds main 3000
              sentinel failover-timeout main 4000
              END
              exec redis-server sentinel.conf --sentinel
          readinessProbe:
            exec: {command: [sh, -c, "redis-cli -p 26379 info sentinel | grep -q 'slaves=2,sentinels=3'"]}
            periodSeconds: 2
            timeoutSeconds: 5
