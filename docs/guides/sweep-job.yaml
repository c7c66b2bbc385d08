# A sweep of the swarm over any Kubernetes cluster: 16 pods, each every sixteenth seed. Build an image with the project in it
# (`npm ci` in /drydock), name it below, and `kubectl apply -f docs/sweep-job.yaml`; a pod that finds something fails with its report
# in its log: `kubectl logs -l job-name=drydock-sweep --tail=-1`.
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
          workingDir: /drydock
          command:
            - sh
            - -c
            - exec npx drydock sim --swarm --seeds 1..160000 --shard "$JOB_COMPLETION_INDEX/16" --jobs 1
          resources:
            requests: { cpu: '1', memory: 1Gi }
