package controller

import (
	"fmt"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	examplev1 "example.com/go-operator/api/v1"
)

const (
	nameLabel = "example.drydock.dev/database"
	// uidLabel distinguishes the objects of a Database from those of an earlier one with the same name.
	uidLabel = "example.drydock.dev/database-uid"
)

func labelsOf(db *examplev1.Database) map[string]string {
	return map[string]string{nameLabel: db.Name, uidLabel: string(db.UID)}
}

func membersOf(db *examplev1.Database) string {
	names := make([]string, db.Spec.Replicas)
	for i := range names {
		names[i] = fmt.Sprintf("%s-%d", db.Name, i)
	}
	return strings.Join(names, ",")
}

func newStatefulSet(db *examplev1.Database) *appsv1.StatefulSet {
	owner := metav1.NewControllerRef(db, examplev1.GroupVersion.WithKind("Database"))
	return &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: db.Namespace, Name: db.Name, OwnerReferences: []metav1.OwnerReference{*owner},
		},
		Spec: appsv1.StatefulSetSpec{
			Replicas:            &db.Spec.Replicas,
			PodManagementPolicy: appsv1.ParallelPodManagement,
			Selector:            &metav1.LabelSelector{MatchLabels: labelsOf(db)},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labelsOf(db)},
				Spec: corev1.PodSpec{Containers: []corev1.Container{{
					Name:         "database",
					Image:        "redis:8",
					VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
				}}},
			},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{
				ObjectMeta: metav1.ObjectMeta{Name: "data"},
				Spec: corev1.PersistentVolumeClaimSpec{
					AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
					StorageClassName: &db.Spec.StorageClassName,
					Resources: corev1.VolumeResourceRequirements{
						Requests: corev1.ResourceList{corev1.ResourceStorage: db.Spec.Storage},
					},
				},
			}},
		},
	}
}

func storageOf(set *appsv1.StatefulSet) *resource.Quantity {
	return set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage()
}

// isScaled reports whether the StatefulSet has exactly the pods that the Database needs.
func isScaled(set *appsv1.StatefulSet, db *examplev1.Database) bool {
	return set != nil && set.Status.ObservedGeneration == set.Generation &&
		*set.Spec.Replicas == db.Spec.Replicas && set.Status.Replicas == db.Spec.Replicas
}

// ordinalOf returns the number at the end of the name of a StatefulSet's pod or claim, or 0 if it has none.
func ordinalOf(object metav1.Object) int32 {
	name := object.GetName()
	ordinal, _ := strconv.ParseInt(name[strings.LastIndex(name, "-")+1:], 10, 32)
	return int32(ordinal)
}
