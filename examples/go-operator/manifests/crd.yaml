apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databases.example.drydock.dev
spec:
  group: example.drydock.dev
  names: { kind: Database, plural: databases, singular: database }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [replicas, storage, storageClassName]
              properties:
                replicas: { type: integer, minimum: 1, maximum: 9 }
                storage: { type: string, pattern: '^[1-9][0-9]*[MGT]i$' }
                storageClassName: { type: string }
            status:
              type: object
              properties:
                readyReplicas: { type: integer }
                conditions:
                  type: array
                  items: { type: object, x-kubernetes-preserve-unknown-fields: true }
