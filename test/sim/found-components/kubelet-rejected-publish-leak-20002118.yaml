# The driver rejects a volume, and the kubelet restarts. The volume's directories must not stay.
name: kubelet-rejected-publish-leak
component: kubelet-volumes
timeline:
  - {"at":"0ms","create":{"resource":"pods","object":{"metadata":{"name":"a"},"spec":{"nodeName":"node","restartPolicy":"Never","terminationGracePeriodSeconds":10,"serviceAccountName":"default","securityContext":{},"volumes":[{"name":"scratch","emptyDir":{}},{"name":"token","projected":{"sources":[{"secret":{"name":"config"}},{"serviceAccountToken":{"path":"token"}}]}}],"containers":[{"name":"main","image":"app:1","env":[{"name":"STOP_MILLIS","value":"0"}],"volumeMounts":[{"name":"scratch","mountPath":"/scratch","subPath":"a/b"},{"name":"token","mountPath":"/token"}]}]}}}}
  - {"at":"0ms","crash-after-events":231}
  - {"at":"240ms","create":{"resource":"pods","object":{"metadata":{"name":"b"},"spec":{"nodeName":"node","restartPolicy":"OnFailure","terminationGracePeriodSeconds":10,"serviceAccountName":"default","securityContext":{},"volumes":[{"name":"x","persistentVolumeClaim":{"claimName":"x"}},{"name":"inline","csi":{"driver":"disk.example.com"}},{"name":"token","projected":{"sources":[{"secret":{"name":"config"}},{"serviceAccountToken":{"path":"token"}}]}}],"containers":[{"name":"main","image":"app:1","env":[{"name":"STOP_MILLIS","value":"0"}],"volumeMounts":[{"name":"x","mountPath":"/x"},{"name":"inline","mountPath":"/inline"},{"name":"token","mountPath":"/token"}]}]}}}}
  - {"at":"1808ms","fault":{"effect":"fail","for":"295186ms","verb":"write","chance":0.5,"times":7}}
  - {"at":"7468ms","fault":{"effect":"hang","for":"5131ms","sticky":true}}
  - {"at":"12122ms","delete":{"resource":"pods","object":5}}
  - {"at":"25592ms","restart":{"how":"kill","after":"5487ms"}}
duration: 30s
