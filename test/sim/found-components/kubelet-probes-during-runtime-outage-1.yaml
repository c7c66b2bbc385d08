# A probe that the runtime cannot run must not restart the container.
name: kubelet-probes-during-runtime-outage
component: kubelet
timeline:
  - at: 0s
    create:
      resource: pods
      object:
        metadata: { name: a }
        spec:
          nodeName: node
          containers:
            - name: main
              image: app:1
              resources: { requests: { cpu: "1" } }
              livenessProbe: { exec: { command: ["true"] } }
  - { at: 5s, fault: { effect: fail, target: runtime, verb: exec, for: 50s } }
duration: 60s
