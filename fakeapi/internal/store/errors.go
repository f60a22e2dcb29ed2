package store

import (
	"fmt"
	"net/http"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
)

// Clients see most errors of the storage, and some errors contain the key. So the messages must be
// the same as on a kube-apiserver.

// etcdRoot is the root of all keys in a kube-apiserver's error messages.
const etcdRoot = "/registry"

// These are the default limits in bytes for a request, in the server of etcd and in its client.
const (
	maxRequestBytes = 1536 << 10
	maxSendBytes    = 2 << 20
)

// checkSize returns the error of etcd if an object is too large. The handlers recognize it, and try
// again without managedFields.
func checkSize(e *entry) error {
	// Estimate the size of the etcd transaction for an update, which contains the key three times.
	const framing = 64
	switch size := len(e.data) + 3*len(etcdRoot+e.key) + framing; {
	case size > maxSendBytes:
		return grpcstatus.Errorf(codes.ResourceExhausted, "trying to send message larger than max (%d vs. %d)", size,
			maxSendBytes)
	case size > maxRequestBytes:
		return rpctypes.ErrRequestTooLarge
	}
	return nil
}

// tooNewError returns the error for a resource version that does not exist yet. The client should
// retry after a second.
func tooNewError(revision, current uint64) error {
	return storage.NewTooLargeResourceVersionError(revision, current, 1)
}

// tooOldError returns the 410 error for a list at a revision that is no longer in the history. from
// is the first key of the requested page if the client continues a list, and otherwise empty. With
// from, the error contains a token that continues the list at the current revision.
func tooOldError(from, root string) error {
	if from == "" {
		return apierrors.NewResourceExpired("The resourceVersion for the provided list is too old.")
	}
	const latest = -1
	token, err := storage.EncodeContinue(from, root, latest)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	expired := apierrors.NewResourceExpired("The provided continue parameter is too old " +
		"to display a consistent list result. You can start a new list without " +
		"the continue parameter, or use the continue token in this response to " +
		"retrieve the remainder of the results. Continuing with the provided " +
		"token results in an inconsistent list - objects that were created, " +
		"modified, or deleted between the time the first chunk was returned " +
		"and now may show up in the list.")
	expired.ErrStatus.ListMeta.Continue = token
	return expired
}

// reportsCorruption reports whether the feature gate is on that makes the storage return a "corrupt
// object" error for data that cannot be decoded. Otherwise, clients get the error of the decoder.
func reportsCorruption() bool {
	return utilfeature.DefaultFeatureGate.Enabled(features.AllowUnsafeMalformedObjectDeletion)
}

// maxCorrupt is the number of corrupt objects after which a list stops.
const maxCorrupt = 100

// corruptListError returns the error of a list that could not decode some objects.
func corruptListError(resource schema.GroupResource, corrupt []*storage.StorageError) error {
	message := fmt.Sprintf("failed to read one or more %s from the storage: %v", resource, corrupt[0])
	if len(corrupt) > 1 {
		message = fmt.Sprintf("%s (and %d more)", message, len(corrupt)-1)
	}
	var causes []metav1.StatusCause
	for _, err := range corrupt {
		causes = append(causes, metav1.StatusCause{
			Type: metav1.CauseTypeUnexpectedServerResponse, Field: err.Key, Message: err.Error(),
		})
	}
	if len(corrupt) == maxCorrupt {
		causes = append(causes, metav1.StatusCause{
			Type: metav1.CauseTypeTooMany, Message: "too many errors, the list is truncated",
		})
	}
	err := readError(message)
	err.ErrStatus.Details = &metav1.StatusDetails{
		Group: resource.Group, Kind: resource.Resource, Name: "list", Causes: causes,
	}
	return err
}

// readError returns an API error for data that cannot be decoded.
func readError(message string) *apierrors.StatusError {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusInternalServerError,
		Reason: metav1.StatusReasonStoreReadError, Message: message,
	}}
}

// errorEvent returns the last event of a watch that cannot continue.
func errorEvent(err error) watch.Event {
	status, ok := err.(apierrors.APIStatus)
	if !ok {
		status = apierrors.NewInternalError(err)
	}
	object := status.Status()
	return watch.Event{Type: watch.Error, Object: &object}
}
