package runner

import (
	"encoding/json"
	"net/http"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
)

// addLabels adds the run's labels (see cluster.RunLabel) to the object that a request stores, so
// that a later cleanup can find it. Objects in the case's own namespace stay as the fixture wrote
// them, because cases also test objects without labels.
func (r *run) addLabels(a *action) error {
	runLabels := r.runner.target.Labels()
	isOfNamespace := a.object["kind"] == "Namespace" // the cluster may require labels even in a dry run
	if len(runLabels) == 0 || a.object == nil || (!a.writes && !isOfNamespace) {
		return nil
	}
	if isOfNamespace {
		runLabels = labels.Merge(r.runner.target.Info().Cluster.NamespaceLabels, runLabels)
	}
	object := &unstructured.Unstructured{}
	if err := json.Unmarshal(a.request.Body, &object.Object); err != nil {
		return err
	}
	isNamed := object.GetName() != "" || object.GetGenerateName() != "" // unlike a TokenReview
	isOwn := a.request.Method == http.MethodPost || r.left.owns(a.objectPath(nil))
	if !isNamed || !isOwn || (a.resource.IsNamespaced && a.namespace == r.vars.Namespace) {
		return nil
	}
	object.SetLabels(labels.Merge(runLabels, object.GetLabels()))
	var err error
	a.request.Body, err = json.Marshal(object.Object)
	return err
}
