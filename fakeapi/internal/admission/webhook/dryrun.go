package webhook

import (
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
)

// This file implements Options.NoSideEffects.

func (h *webhook) hasSideEffects() bool {
	return h.sideEffects == nil || *h.sideEffects != admissionregistrationv1.SideEffectClassNone
}

// dryRun makes a request look like a dry run.
type dryRun struct{ admission.Attributes }

// IsDryRun implements admission.Attributes.
func (dryRun) IsDryRun() bool { return true }

// GetOperationOptions implements admission.Attributes.
func (d dryRun) GetOperationOptions() runtime.Object {
	options, all := d.Attributes.GetOperationOptions(), []string{metav1.DryRunAll}
	if options == nil {
		return nil
	}
	options = options.DeepCopyObject()
	switch o := options.(type) {
	case *metav1.CreateOptions:
		o.DryRun = all
	case *metav1.UpdateOptions:
		o.DryRun = all
	case *metav1.DeleteOptions:
		o.DryRun = all
	}
	return options
}
