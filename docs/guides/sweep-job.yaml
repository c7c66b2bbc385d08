# Runs a swarm sweep on any Kubernetes cluster, as 16 pods that each take every sixteenth seed.
# Build an image with drydock installed, set its name below, and apply this file. A pod that finds a violation
# fails and logs its report: `kubectl logs -l job-name=drydock-sweep --tail=-1`.
apiVersion: batch/v1
kind: Job
metadata:
  name: drydock-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: sweep
          image: registry.example/drydock:latest
          command:
            - sh
            - -c
            - exec drydock sim --swarm --seeds 1..160000 --shard "$JOB_COMPLETION_INDEX/16" --jobs 1
          resources:
            requests: { cpu: '1', memory: 1Gi }
