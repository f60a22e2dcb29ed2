package runner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file finds the controllers of the owner that have written an object of a case.

// writers has the field managers in the answers of a case. The zero value has none.
type writers struct {
	own []string
	// foreign has the entries of managedFields that are neither of the case nor of Kubernetes, by the path of
	// their object.
	foreign map[string][]metav1.ManagedFieldsEntry
}

// add adds the managers of a request and of its answer.
func (w *writers) add(a *action, got *client.Response) {
	_, query, _ := strings.Cut(a.request.Line(), "?")
	options, _ := url.ParseQuery(query) // the server has ignored the rest too
	program, _, _ := strings.Cut(cmp.Or(a.request.Headers["User-Agent"], "Go-http-client"), "/")
	w.own = append(w.own, options.Get("fieldManager"), program)
	for _, entry := range a.object.Unstructured().GetManagedFields() {
		w.own = append(w.own, entry.Manager)
	}
	if w.foreign == nil {
		w.foreign = map[string][]metav1.ManagedFieldsEntry{}
	}
	for _, entry := range format.Object(got.Fields()).Unstructured().GetManagedFields() {
		if got.Code == http.StatusCreated { // nobody else has had the time
			w.own = append(w.own, entry.Manager)
		} else if !slices.Contains(w.own, entry.Manager) && !isOfKubernetes(entry.Manager) {
			w.foreign[a.objectPath(got)] = append(w.foreign[a.objectPath(got)], entry)
		}
	}
}

func isOfKubernetes(manager string) bool {
	return slices.Contains([]string{
		"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "before-first-apply",
		"clusterrole-aggregation-controller", "validatingadmissionpolicy-status",
	}, manager)
}

// withoutForeignWrites returns the failures that no write of another manager to the object of the last step
// explains, and describes that write.
func (r *run) withoutForeignWrites(
	ctx context.Context, failures []reports.Failure,
) (_ []reports.Failure, reason string) {
	seen := r.last
	path := seen.action.objectPath(&seen.got)
	// A step that replaces the fields of a controller also removes its entry, until that writes again.
	for range 3 {
		if path == "" || len(r.writers.foreign[path]) > 0 {
			break
		}
		time.Sleep(eventuallyInterval)
		r.writers.add(seen.action, r.runner.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path}))
	}
	for _, entry := range r.writers.foreign[path] {
		reason = fmt.Sprintf("the field manager %s writes %s", entry.Manager, seen.action.resource.Resource)
		if seen.got.Status().Reason == metav1.StatusReasonConflict && r.isUnexpected(seen.expect, &seen.got) {
			return nil, reason
		}
		written := fieldsWrittenBy(entry)
		failures = slices.DeleteFunc(slices.Clone(failures), func(f reports.Failure) bool {
			return slices.ContainsFunc(seen.fieldsOf(f), func(field edit.Path) bool {
				return slices.ContainsFunc(written, field.HasPrefix)
			})
		})
	}
	return failures, reason
}

// fieldsWrittenBy returns the fields of an entry, and those that each write changes. They have no indexes.
func fieldsWrittenBy(entry metav1.ManagedFieldsEntry) []edit.Path {
	written := []edit.Path{{"metadata", "resourceVersion"}, {"metadata", "managedFields"}}
	var set fieldpath.Set
	if entry.FieldsV1 == nil || set.FromJSON(entry.FieldsV1.GetRawReader()) != nil {
		return written
	}
	set.Leaves().Iterate(func(path fieldpath.Path) {
		var field edit.Path
		for _, element := range path {
			if element.FieldName != nil {
				field = append(field, *element.FieldName)
			}
		}
		written = append(written, field)
		if !field.HasPrefix(edit.Path{"metadata"}) && !field.HasPrefix(edit.Path{"status"}) {
			written = append(written, edit.Path{"metadata", "generation"})
		}
	})
	return written
}

// fieldsOf returns the fields of the step's object that a failed expectation has compared, without indexes.
func (o observation) fieldsOf(f reports.Failure) (fields []edit.Path) {
	places := []string{f.Path}
	for i, text := range o.expect.Assert {
		if f.Path == fmt.Sprintf("expect.assert[%d]", i) {
			condition, _ := format.CompileCondition(format.InStep, text) // it has been evaluated
			places = slices.Collect(maps.Keys(condition.Reads(variablesOf(&o.got))))
		}
	}
	isObject := sets.New("object", "oldObject", "stored").Has
	for _, place := range places {
		field := edit.ParseField(nil, strings.ReplaceAll(place, `"`, "")).Field()
		if i := slices.IndexFunc(field, isObject); i >= 0 {
			fields = append(fields, field[i+1:])
		}
	}
	return fields
}
