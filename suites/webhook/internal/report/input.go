package report

import (
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/olm"
)

// This file reports on the user's samples and manifests.

// listInput puts the tables, the files and the objects of the manifests on the checklist.
func (b *builder) listInput(result *reports.Result, list *reports.Checklist) {
	for _, o := range b.Reached.Omitted {
		if o.Cause == "" {
			driver.AddUnused(result, o.Item, o.Reason)
			continue
		}
		result.Add(storedRule(), reports.Finding{
			Key: o.Item.String(), Item: o.Item, Position: o.Item.Position, AboutRun: true,
			Message: "the program registered it only temporarily, for an object that Gatehouse generated: " + o.Cause,
			Fix:     "Nothing. To check it, add a case with such an object in its setup.",
		})
	}
	b.noteUnused(result, b.listTables(result, list))
	b.listUnused(result, list)
	if b.IsInstalled {
		b.listObjects(result, list)
	}
}

// listObjects marks the objects of the manifests, and the samples that no check sends, as checked.
// An object that was not installed because its CRD is missing gets a note instead.
func (b *builder) listObjects(result *reports.Result, list *reports.Checklist) {
	unused := sets.New(b.Undefined...)
	for _, o := range b.Project.Manifests.All {
		item := objectItem(&o)
		if unused.Has(o) && !olm.IsServiceVersion(o) {
			driver.AddUnused(result, item, "Gatehouse does not install this object, because the manifests have no "+
				"CRD for its kind; that is harmless unless the webhook reads the object")
		} else {
			list.Check(item)
		}
	}
	for _, s := range b.Samples {
		if s.IsOnlySetup || s.Rejection != nil {
			item := s.Item()
			item.Kind = reports.KindObject
			list.Check(item)
		}
	}
}

func objectItem(o *manifest.Object) reports.Item {
	return reports.Item{Kind: reports.KindObject, Name: o.ID().String(), Position: o.Position}
}

// addSampleFindings adds a finding for each sample that the API server rejects, and for each sample
// that is only accepted after a later sample was created.
func (b *builder) addSampleFindings(result *reports.Result) {
	for _, s := range b.Samples {
		key := filepath.ToSlash(s.Position.File) + " " + s.String()
		f := reports.Finding{Key: key, Item: s.Item(), Position: s.Position}
		switch {
		case s.Rejection != nil:
			f.Message = s.Rejection.Error()
			result.Add(reports.ValidRule(), f)
		case s.EarlyRejection != "":
			f.Message = "the sample is rejected until a later sample exists: " + s.EarlyRejection
			result.Add(orderRule(), f)
		}
	}
}
