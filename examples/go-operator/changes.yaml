# The first change creates the Database of manifests/sample.yaml. These follow it.
- patch: { database: db, merge: { spec: { replicas: 1 } } }
- patch: { database: db, merge: { spec: { replicas: 2 } } }
- patch: { database: db, merge: { spec: { storage: 2Gi } } }
- delete: { database: db }
- apply: { file: manifests/sample.yaml }
