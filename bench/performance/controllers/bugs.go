// Variants of examples/go-operator that re-enact the mechanisms of ten reported bugs. variants.ts adds this
// file to a copy of the example. The environment variable BUG selects one; without it, the operator is correct.
package controller

import (
	"context"
	"os"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	examplev1 "example.com/go-operator/api/v1"
)

type variant struct {
	*DatabaseReconciler
	readsCache, watchesPods bool
	// deletion runs while the Database is terminating, and steps run otherwise.
	deletion, steps []step
}

func complete(b *builder.Builder, r *DatabaseReconciler) error {
	v := &variant{DatabaseReconciler: r, deletion: []step{r.finalize}}
	members, expand, sync, surplus := []step{r.syncMembers}, r.expandClaims, r.syncStatefulSet, r.deleteSurplusClaims
	switch bug := os.Getenv("BUG"); bug {
	case "":
		return b.Complete(r)
	case "rabbitmq-648":
		v.readsCache, v.deletion = true, []step{v.deleteSetByName, r.finalize}
	case "rabbitmq-653":
		v.readsCache, sync = true, v.replaceSetByName
	case "rabbitmq-782":
		expand, sync = nothing, v.expandAfterReplacing
	case "zookeeper-312":
		v.readsCache, v.deletion = true, []step{v.deleteClaimsByName, r.finalize}
	case "zookeeper-314":
		v.readsCache, members = true, []step{v.deleteSurplusByCount, r.syncMembers}
	case "cassandra-398":
		v.watchesPods, surplus = true, v.deleteClaimsOfTerminatingPods
	case "cassandra-407":
		v.readsCache, v.watchesPods, members = true, true, []step{v.deleteClaimsOfTerminatingPods, r.syncMembers}
	case "cassandra-410":
		members, sync = nil, v.decommissionThenScale
	case "casskop-370":
		sync, surplus = v.scaleThenRecord, v.deleteSurplusIfRecorded
	case "nifikop-79":
		members, sync = []step{v.initializeStatus, r.syncMembers}, v.scaleDownIfInitialized
	default:
		panic("unknown BUG " + bug)
	}
	v.steps = append(append([]step{r.addFinalizer}, members...), expand, sync, surplus, r.updateStatus)
	if v.watchesPods {
		b = b.Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(databaseOf))
	}
	return b.Complete(v)
}

func (v *variant) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	db, reader := &examplev1.Database{}, v.Uncached
	if v.readsCache {
		reader = v.Client
	}
	if err := reader.Get(ctx, request.NamespacedName, db); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !db.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, runSteps(ctx, db, v.deletion...)
	}
	return ctrl.Result{}, runSteps(ctx, db, v.steps...)
}

func nothing(context.Context, *examplev1.Database) error { return nil }

// deleteByName has no precondition, so it also deletes a later object with the same name.
func (v *variant) deleteByName(ctx context.Context, object client.Object) error {
	return client.IgnoreNotFound(v.Delete(ctx, object, client.PropagationPolicy(metav1.DeletePropagationForeground)))
}

func (v *variant) deleteSetByName(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, v.Client, db)
	if err != nil || set == nil || !set.DeletionTimestamp.IsZero() {
		return err
	}
	return v.deleteByName(ctx, set)
}

func needsResize(set *appsv1.StatefulSet, db *examplev1.Database) bool {
	return set != nil && set.DeletionTimestamp.IsZero() && !storageOf(set).Equal(db.Spec.Storage)
}

func (v *variant) replaceSetByName(ctx context.Context, db *examplev1.Database) error {
	if set, err := statefulSetOf(ctx, v.Client, db); err == nil && needsResize(set, db) {
		return v.deleteByName(ctx, set)
	}
	return v.syncStatefulSet(ctx, db)
}

// expandAfterReplacing takes the old StatefulSet as its only evidence that the claims are too small.
func (v *variant) expandAfterReplacing(ctx context.Context, db *examplev1.Database) error {
	if set, err := statefulSetOf(ctx, v.Client, db); err == nil && needsResize(set, db) {
		return runSteps(ctx, db, v.syncStatefulSet, v.expandClaims)
	}
	return v.syncStatefulSet(ctx, db)
}

// deleteClaims deletes the claims that have the Database's name, whatever its UID.
func (v *variant) deleteClaims(ctx context.Context, db *examplev1.Database, selects func(ordinal int32) bool) error {
	claims := &corev1.PersistentVolumeClaimList{}
	if err := v.List(ctx, claims, client.InNamespace(db.Namespace), client.MatchingLabels{nameLabel: db.Name}); err != nil {
		return err
	}
	for _, claim := range claims.Items {
		if claim.DeletionTimestamp.IsZero() && selects(ordinalOf(&claim)) {
			if err := client.IgnoreNotFound(v.Delete(ctx, &claim)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *variant) deleteClaimsByName(ctx context.Context, db *examplev1.Database) error {
	return v.deleteClaims(ctx, db, func(int32) bool { return true })
}

func (v *variant) deleteSurplusByCount(ctx context.Context, db *examplev1.Database) error {
	return v.deleteClaims(ctx, db, func(ordinal int32) bool { return ordinal >= db.Spec.Replicas })
}

func (v *variant) deleteClaimsOfTerminatingPods(ctx context.Context, db *examplev1.Database) error {
	pods := &corev1.PodList{}
	if err := v.List(ctx, pods, client.InNamespace(db.Namespace), client.MatchingLabels(labelsOf(db))); err != nil {
		return err
	}
	isLeaving := map[int32]bool{}
	for _, pod := range pods.Items {
		isLeaving[ordinalOf(&pod)] = !pod.DeletionTimestamp.IsZero() && ordinalOf(&pod) >= db.Spec.Replicas
	}
	return v.deleteClaims(ctx, db, func(ordinal int32) bool { return isLeaving[ordinal] })
}

// decommissionThenScale changes the members only while the StatefulSet has another size, and scales it in the
// next reconcile.
func (v *variant) decommissionThenScale(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, v.Client, db)
	if err != nil {
		return err
	}
	if set != nil && *set.Spec.Replicas == db.Spec.Replicas {
		return v.syncStatefulSet(ctx, db)
	}
	members := &corev1.ConfigMap{}
	key := client.ObjectKey{Namespace: db.Namespace, Name: db.Name + "-members"}
	if v.Get(ctx, key, members) != nil || members.Data["members"] != membersOf(db) {
		return v.syncMembers(ctx, db)
	}
	return v.syncStatefulSet(ctx, db)
}

func (v *variant) record(ctx context.Context, db *examplev1.Database, name string, status metav1.ConditionStatus) error {
	meta.SetStatusCondition(&db.Status.Conditions, metav1.Condition{Type: name, Status: status, Reason: name})
	return v.Status().Update(ctx, db)
}

func (v *variant) isScalingDown(ctx context.Context, db *examplev1.Database) bool {
	set, err := statefulSetOf(ctx, v.Client, db)
	return err == nil && set != nil && *set.Spec.Replicas > db.Spec.Replicas
}

func (v *variant) scaleThenRecord(ctx context.Context, db *examplev1.Database) error {
	isScalingDown := v.isScalingDown(ctx, db)
	if err := v.syncStatefulSet(ctx, db); err != nil || !isScalingDown {
		return err
	}
	return v.record(ctx, db, "ScalingDown", metav1.ConditionTrue)
}

func (v *variant) deleteSurplusIfRecorded(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, v.Client, db)
	if err != nil || !isScaled(set, db) || !meta.IsStatusConditionTrue(db.Status.Conditions, "ScalingDown") {
		return err
	}
	if err := v.deleteSurplusClaims(ctx, db); err != nil {
		return err
	}
	return v.record(ctx, db, "ScalingDown", metav1.ConditionFalse)
}

// initializeStatus makes two writes, and takes the first as evidence of both.
func (v *variant) initializeStatus(ctx context.Context, db *examplev1.Database) error {
	if meta.IsStatusConditionTrue(db.Status.Conditions, "Configured") {
		return nil
	}
	if err := v.record(ctx, db, "Configured", metav1.ConditionTrue); err != nil {
		return err
	}
	return v.record(ctx, db, "Balanced", metav1.ConditionTrue)
}

func (v *variant) scaleDownIfInitialized(ctx context.Context, db *examplev1.Database) error {
	if v.isScalingDown(ctx, db) && !meta.IsStatusConditionTrue(db.Status.Conditions, "Balanced") {
		return nil
	}
	return v.syncStatefulSet(ctx, db)
}
