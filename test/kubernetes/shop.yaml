# The workload of a mixed cluster. It exercises every component.
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: pages, namespace: shop }
data: { index.html: ahoy }
---
apiVersion: v1
kind: Secret
metadata: { name: word, namespace: shop }
stringData: { WORD: sesame }
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: shop }
spec: { clusterIP: 10.96.0.80, selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web, namespace: shop }
spec: { minAvailable: 1, selector: { matchLabels: { app: web } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{ name: pages, configMap: { name: pages } }]
      containers:
        - name: web
          image: drydock.test/shell:1
          command: [sh, -c, 'echo open $WORD; exec busybox httpd -f -h /pages']
          envFrom: [{ secretRef: { name: word } }]
          volumeMounts: [{ name: pages, mountPath: /pages }]
          readinessProbe: { httpGet: { port: 80 }, periodSeconds: 1, timeoutSeconds: 10 }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: shelf }
spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Mi }, hostPath: { path: /var/lib/shelf } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: stock, namespace: shop }
spec:
  selector: { matchLabels: { app: stock } }
  volumeClaimTemplates:
    - metadata: { name: shelf }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
  template:
    metadata: { labels: { app: stock } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - {
            name: stock,
            image: 'drydock.test/shell:1',
            command: [sleep, '1000'],
            volumeMounts: [{ name: shelf, mountPath: /shelf }],
          }
---
apiVersion: batch/v1
kind: Job
metadata: { name: count, namespace: shop }
spec:
  template:
    spec:
      {
        restartPolicy: Never,
        containers: [{ name: count, image: 'drydock.test/shell:1', command: ['true'] }],
      }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: orders.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { plural: orders, kind: Order }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: vouchers.shop.test }
spec:
  group: shop.test
  scope: Namespaced
  names: { kind: Voucher, plural: vouchers }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
