// Package controller reconciles Databases. Three rules keep it correct under faults:
//
//   - Every step compares the desired with the current state, so none depends on having seen an event or on an
//     earlier step's write.
//   - The Database is read from the API server, because a stale one would justify deleting live data.
//   - Every update and deletion is conditional on the version of the object that led to it.
package controller

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	examplev1 "example.com/go-operator/api/v1"
)

const finalizer = "example.drydock.dev/claims"

// DatabaseReconciler runs each Database as a StatefulSet, and manages the size and lifetime of its claims.
type DatabaseReconciler struct {
	client.Client
	// Uncached reads from the API server instead of the informers.
	Uncached client.Reader
}

// SetupWithManager registers the controller and its watches.
func (r *DatabaseReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&examplev1.Database{}).
		Owns(&appsv1.StatefulSet{}).
		Owns(&corev1.ConfigMap{}).
		Watches(&corev1.PersistentVolumeClaim{}, handler.EnqueueRequestsFromMapFunc(databaseOf)).
		Complete(r)
}

// databaseOf returns the Database that an object is labelled with.
func databaseOf(_ context.Context, object client.Object) []ctrl.Request {
	name, ok := object.GetLabels()[nameLabel]
	if !ok {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: object.GetNamespace(), Name: name}}}
}

// Reconcile moves one Database towards its desired state.
func (r *DatabaseReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	db := &examplev1.Database{}
	if err := r.Uncached.Get(ctx, request.NamespacedName, db); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !db.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.finalize(ctx, db)
	}
	return ctrl.Result{}, runSteps(ctx, db,
		r.addFinalizer, r.syncMembers, r.expandClaims, r.syncStatefulSet, r.deleteSurplusClaims, r.updateStatus)
}

type step func(context.Context, *examplev1.Database) error

func runSteps(ctx context.Context, db *examplev1.Database, steps ...step) error {
	for _, run := range steps {
		if err := run(ctx, db); err != nil {
			return err
		}
	}
	return nil
}

func (r *DatabaseReconciler) addFinalizer(ctx context.Context, db *examplev1.Database) error {
	if !controllerutil.AddFinalizer(db, finalizer) {
		return nil
	}
	return r.Update(ctx, db)
}

// syncMembers publishes the list of members. One that is not listed hands its data over to the others.
func (r *DatabaseReconciler) syncMembers(ctx context.Context, db *examplev1.Database) error {
	members := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: db.Namespace, Name: db.Name + "-members"}}
	_, err := controllerutil.CreateOrUpdate(ctx, r.Client, members, func() error {
		members.Data = map[string]string{"members": membersOf(db)}
		return controllerutil.SetControllerReference(db, members, r.Scheme())
	})
	return err
}

func (r *DatabaseReconciler) expandClaims(ctx context.Context, db *examplev1.Database) error {
	claims, err := claimsOf(ctx, r.Client, db)
	if err != nil {
		return err
	}
	for _, claim := range claims {
		requests := claim.Spec.Resources.Requests
		if claim.Status.Phase != corev1.ClaimBound || requests.Storage().Cmp(db.Spec.Storage) >= 0 {
			continue
		}
		requests[corev1.ResourceStorage] = db.Spec.Storage
		if err := r.Update(ctx, &claim); err != nil {
			return err
		}
	}
	return nil
}

func (r *DatabaseReconciler) syncStatefulSet(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, r.Client, db)
	switch {
	case err != nil:
		return err
	case set == nil:
		return r.Create(ctx, newStatefulSet(db))
	case !set.DeletionTimestamp.IsZero():
		return nil
	case !storageOf(set).Equal(db.Spec.Storage):
		// Claim templates are immutable, so the StatefulSet is replaced. Its claims remain.
		return r.deleteUnchanged(ctx, set)
	case *set.Spec.Replicas != db.Spec.Replicas:
		set.Spec.Replicas = &db.Spec.Replicas
		return r.Update(ctx, set)
	}
	return nil
}

// deleteSurplusClaims deletes the claims of former members, once the StatefulSet has removed their pods.
func (r *DatabaseReconciler) deleteSurplusClaims(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, r.Client, db)
	if err != nil || !isScaled(set, db) {
		return err
	}
	claims, err := claimsOf(ctx, r.Client, db)
	if err != nil {
		return err
	}
	for _, claim := range claims {
		if ordinalOf(&claim) < db.Spec.Replicas {
			continue
		}
		if err := r.deleteUnchanged(ctx, &claim); err != nil {
			return err
		}
	}
	return nil
}

func (r *DatabaseReconciler) updateStatus(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, r.Client, db)
	if err != nil || set == nil {
		return err
	}
	before := db.DeepCopy()
	ready := metav1.Condition{
		Type: "Ready", Status: metav1.ConditionFalse, Reason: "Scaling", ObservedGeneration: db.Generation,
	}
	if isScaled(set, db) && set.Status.ReadyReplicas == db.Spec.Replicas {
		ready.Status, ready.Reason = metav1.ConditionTrue, "MembersReady"
	}
	meta.SetStatusCondition(&db.Status.Conditions, ready)
	db.Status.ReadyReplicas = set.Status.ReadyReplicas
	if equality.Semantic.DeepEqual(before.Status, db.Status) {
		return nil
	}
	return r.Status().Update(ctx, db)
}

// finalize deletes the StatefulSet, then its claims, and then releases the Database. It does not read the
// cache, because an object that the cache has not received yet would be left behind.
func (r *DatabaseReconciler) finalize(ctx context.Context, db *examplev1.Database) error {
	set, err := statefulSetOf(ctx, r.Uncached, db)
	if err != nil {
		return err
	}
	if set != nil {
		return r.deleteUnchanged(ctx, set)
	}
	claims, err := claimsOf(ctx, r.Uncached, db)
	if err != nil {
		return err
	}
	for _, claim := range claims {
		if err := r.deleteUnchanged(ctx, &claim); err != nil {
			return err
		}
	}
	if len(claims) > 0 || !controllerutil.RemoveFinalizer(db, finalizer) {
		return nil
	}
	return r.Update(ctx, db)
}

// deleteUnchanged deletes an object and its dependents, unless it has changed since it was read.
func (r *DatabaseReconciler) deleteUnchanged(ctx context.Context, object client.Object) error {
	if !object.GetDeletionTimestamp().IsZero() {
		return nil
	}
	uid, version := object.GetUID(), object.GetResourceVersion()
	return client.IgnoreNotFound(r.Delete(ctx, object,
		client.Preconditions{UID: &uid, ResourceVersion: &version},
		client.PropagationPolicy(metav1.DeletePropagationForeground)))
}

// statefulSetOf returns the Database's StatefulSet, or nil if it has none.
func statefulSetOf(ctx context.Context, reader client.Reader, db *examplev1.Database) (*appsv1.StatefulSet, error) {
	set := &appsv1.StatefulSet{}
	err := reader.Get(ctx, client.ObjectKeyFromObject(db), set)
	if apierrors.IsNotFound(err) || err == nil && !metav1.IsControlledBy(set, db) {
		return nil, nil
	}
	return set, err
}

func claimsOf(ctx context.Context, reader client.Reader, db *examplev1.Database) ([]corev1.PersistentVolumeClaim, error) {
	claims := &corev1.PersistentVolumeClaimList{}
	err := reader.List(ctx, claims, client.InNamespace(db.Namespace), client.MatchingLabels(labelsOf(db)))
	return claims.Items, err
}
