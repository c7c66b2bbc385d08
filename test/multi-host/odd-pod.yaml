# A valid pod with a string in every field that the kubelet passes to the operating system.
hostAliases: [{ ip: 192.0.2.1, hostnames: [a] }]
dnsConfig: { options: [{ name: ndots, value: '1' }] }
imagePullSecrets: [{ name: a }]
terminationGracePeriodSeconds: 1
securityContext: { runAsUser: 0, runAsGroup: 0, fsGroup: 1, supplementalGroups: [1] }
volumes:
  - { name: a, configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: a }] } }
  - { name: b, hostPath: { path: /run/odd, type: DirectoryOrCreate } }
  - {
      name: c,
      projected: { sources: [{ serviceAccountToken: { audience: a, path: a, expirationSeconds: 600 } }] },
    }
  - { name: d, secret: { secretName: a, optional: true } }
containers:
  - name: main
    image: host
    command: [sleep]
    args: ['600']
    workingDir: /
    terminationMessagePath: /dev/termination-log
    env: [{ name: A, value: a }]
    ports: [{ containerPort: 80, hostIP: 0.0.0.0 }]
    volumeMounts:
      - { name: a, mountPath: /mnt/a }
      - { name: b, mountPath: /mnt/b, subPath: a }
      - { name: c, mountPath: /mnt/c }
      - { name: d, mountPath: /mnt/d }
    securityContext: { capabilities: { add: [CHOWN], drop: [KILL] } }
    readinessProbe:
      httpGet: { host: 127.0.0.1, port: 80, path: /, httpHeaders: [{ name: a, value: a }] }
      periodSeconds: 1
      timeoutSeconds: 1
    livenessProbe: { tcpSocket: { host: 127.0.0.1, port: 80 }, periodSeconds: 1, failureThreshold: 600 }
    lifecycle:
      stopSignal: SIGKILL
      postStart: { exec: { command: [echo, a] } }
      preStop: { httpGet: { scheme: HTTPS, host: 127.0.0.1, port: 80 } }
