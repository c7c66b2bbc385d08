// The manager runs the Database controller. It contains nothing that is specific to drydock.
package main

import (
	"errors"
	"flag"
	"os"

	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	examplev1 "example.com/go-operator/api/v1"
	"example.com/go-operator/internal/controller"
)

func main() {
	options := ctrl.Options{
		LeaderElectionID: "database-operator",
		Metrics:          metricsserver.Options{BindAddress: "0"},
	}
	flag.BoolVar(&options.LeaderElection, "leader-elect", true, "reconcile only while holding the lease")
	flag.StringVar(&options.LeaderElectionNamespace, "leader-election-namespace", "database-system",
		"namespace of the lease")
	flag.Parse()
	ctrl.SetLogger(zap.New(zap.ConsoleEncoder()))

	if err := run(options); err != nil {
		ctrl.Log.Error(err, "manager failed")
		os.Exit(1)
	}
}

func run(options ctrl.Options) error {
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), examplev1.AddToScheme(scheme)); err != nil {
		return err
	}
	options.Scheme = scheme
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	reconciler := &controller.DatabaseReconciler{Client: mgr.GetClient(), Uncached: mgr.GetAPIReader()}
	if err := reconciler.SetupWithManager(mgr); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}
