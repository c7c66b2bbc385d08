# SIGTERM and then SIGKILL fail. The kubelet must try again.
name: kubelet-both-signals-fail
component: kubelet-volumes
timeline:
  - {"at":"19ms","delete":{"resource":"pods","object":2}}
  - {"at":"7176ms","create":{"resource":"pods","object":{"metadata":{"name":"a"},"spec":{"nodeName":"node","restartPolicy":"Always","terminationGracePeriodSeconds":10,"serviceAccountName":"default","securityContext":{},"volumes":[{"name":"x","persistentVolumeClaim":{"claimName":"x"}}],"containers":[{"name":"main","image":"app:1","env":[{"name":"STOP_MILLIS","value":"8000"}],"volumeMounts":[{"name":"x","mountPath":"/x"}]}]}}}}
  - {"at":"43847ms","delete":{"resource":"pods","object":"default/a","gracePeriodSeconds":0}}
  - {"at":"43847ms","fault":{"target":"processes","verb":"signal","effect":"fail","for":"84544ms","chance":1}}
duration: 120s
