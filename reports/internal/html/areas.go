package html

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// newAreas returns the areas with their behaviors and cases. An area is shown expanded if a case in
// it failed or ended in an error.
func newAreas(all []reports.Report, names []string, shown []problemData) []areaData {
	anchors := map[string]string{} // by run and case id
	for _, p := range shown {
		anchors[p.Run+"\n"+p.Case] = p.Anchor
	}
	var areas []areaData
	for _, area := range layout.AreasOfAll(all) {
		out := areaData{ID: area.ID, Title: layout.Line(cmp.Or(area.Title, area.ID)),
			Description: layout.Line(area.Description)}
		for _, r := range all {
			cell := layout.NewAreaCell(r, layout.AreaCounts(r, area.ID))
			out.Cells = append(out.Cells, cell)
			out.Open = out.Open || cell.Mark == "bad"
		}
		for _, b := range newBehaviors(all, names, area.ID, anchors) {
			if b.isSelected {
				out.Behaviors = append(out.Behaviors, b)
			} else {
				out.Deselected = append(out.Deselected, b)
			}
		}
		areas = append(areas, out)
	}
	return areas
}

// isSelected reports whether any of the runs selected a case in the area. A run without filters
// selects every area.
func isSelected(all []reports.Report, area string) bool {
	isSelectedCase := func(r reports.Case) bool { return r.Area == area && r.Cause != reports.CauseDeselected }
	return slices.ContainsFunc(all, func(r reports.Report) bool {
		return !r.Selection.Partial() || slices.ContainsFunc(r.Cases, isSelectedCase)
	})
}

func newBehaviors(all []reports.Report, names []string, area string, anchors map[string]string) []behaviorData {
	var out []behaviorData
	index := map[string]int{}
	for run, r := range all {
		results := layout.CasesByID(r)
		for _, b := range layout.ConformanceOf(r).Behaviors {
			if b.Area != area {
				continue
			}
			i, ok := index[b.ID]
			if !ok {
				i = len(out)
				index[b.ID] = i
				out = append(out, newBehavior(b))
			}
			out[i].Verdicts = append(out[i].Verdicts,
				verdictData{names[run], string(b.Verdict), layout.BehaviorMark(b.Verdict),
					layout.Line(b.Reason)})
			out[i].isSelected = out[i].isSelected || !r.Selection.Partial()
			for _, id := range b.Cases {
				result := results[id]
				out[i].isSelected = out[i].isSelected || result.Cause != reports.CauseDeselected
				out[i].addCase(id, outcomeData{
					names[run], string(result.Outcome), layout.OutcomeMark(result.Outcome), took(result.Duration),
					anchors[names[run]+"\n"+layout.Line(id)],
				})
			}
		}
	}
	for i := range out {
		words := map[string]bool{}
		for _, v := range out[i].Verdicts {
			words[v.Verdict] = true
		}
		out[i].Verdict = strings.Join(slices.Sorted(maps.Keys(words)), ",")
	}
	return out
}

func newBehavior(b reports.Behavior) behaviorData {
	out := behaviorData{ID: layout.Line(b.ID), Statement: layout.Line(b.Statement), Level: string(b.Level),
		Kind: string(b.Kind)}
	for _, source := range b.Sources {
		out.Sources = append(out.Sources, newSource(layout.Line(source)))
	}
	var versions []string
	if b.Since != "" {
		versions = append(versions, "since Kubernetes "+layout.Line(b.Since))
	}
	if b.Until != "" {
		versions = append(versions, "until Kubernetes "+layout.Line(b.Until))
	}
	out.Versions = strings.Join(versions, ", ")
	return out
}

// newSource returns a source, with a link if its first word is the URL of a page.
func newSource(text string) sourceData {
	source := sourceData{Text: text}
	if address, _, _ := strings.Cut(text, " "); strings.HasPrefix(address, "https://") {
		source.URL = address
	}
	return source
}

func (b *behaviorData) addCase(id string, o outcomeData) {
	i := slices.IndexFunc(b.Cases, func(c caseData) bool { return c.ID == layout.Line(id) })
	if i < 0 {
		b.Cases = append(b.Cases, caseData{ID: layout.Line(id)})
		i = len(b.Cases) - 1
	}
	b.Cases[i].Outcomes = append(b.Cases[i].Outcomes, o)
}
