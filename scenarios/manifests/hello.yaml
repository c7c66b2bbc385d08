# Three replicas of a small HTTP server, behind one Service.
#
#   kubectl apply -f hello.yaml
#   kubectl get pods -l app=hello -o wide
#   kubectl scale rc/hello --replicas=5
#
# Kill a replica, or the whole node it runs on, and watch the controller replace it.

apiVersion: v1
kind: ReplicationController
metadata:
  name: hello
  labels:
    app: hello
spec:
  replicas: 3
  selector:
    app: hello
  template:
    metadata:
      labels:
        app: hello
    spec:
      # Time that a replica has to exit after SIGTERM before it is killed.
      terminationGracePeriodSeconds: 5
      containers:
        - name: hello
          # The image "host" uses the node's own files and programs.
          image: host
          command:
            - node
            - -e
            - |
              const { createServer } = require('node:http');
              const { POD_IP, POD_NAME } = process.env;
              const server = createServer((request, response) => {
                console.log(request.method, request.url);
                response.end(`hello from ${POD_NAME}\n`);
              });
              // Every pod has an address of its own, so all replicas can use the same port.
              server.listen(8080, POD_IP, () => console.log(`${POD_NAME} listens on ${POD_IP}:8080`));
              process.on('SIGTERM', () => {
                console.log('goodbye');
                server.close(() => process.exit(0));
                server.closeAllConnections();
              });
          env:
            # The downward API passes the pod's identity to the program.
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: http
              containerPort: 8080
          # The Service sends connections only to ready replicas.
          readinessProbe:
            httpGet:
              path: /
              port: http
            periodSeconds: 1
          # Resources that the scheduler reserves for each replica.
          resources:
            requests:
              cpu: 50m
              memory: 64Mi

---
apiVersion: v1
kind: Service
metadata:
  name: hello
  labels:
    app: hello
spec:
  selector:
    app: hello
  ports:
    - name: http
      port: 8080
      targetPort: 8080
