module example.com/probe

go 1.21

require sigs.k8s.io/controller-runtime v0.0.0

replace sigs.k8s.io/controller-runtime => ./controller-runtime

require k8s.io/client-go v0.0.0

replace k8s.io/client-go => ./client-go
