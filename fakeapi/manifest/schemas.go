package manifest

import "strings"

// omitSchemas removes the schemas from a CRD that is written as kubectl prints it. They are most of the text of
// a cluster.
func (d *document) omitSchemas() {
	if !strings.Contains("\n"+d.text, "\nkind: CustomResourceDefinition\n") {
		return
	}
	var kept strings.Builder
	inner := "" // the beginning of the lines of the current schema
	for line := range strings.Lines(d.text) {
		rest := strings.TrimLeft(line, " ")
		if inner != "" && (strings.HasPrefix(line, inner) || rest == "\n") {
			continue
		}
		inner = ""
		if rest == "openAPIV3Schema:\n" {
			inner = line[:len(line)-len(rest)] + " "
		}
		kept.WriteString(line)
	}
	hasAliases := strings.Contains(kept.String(), " *") // their anchors may be gone
	if kept.Len() < len(d.text) && !hasAliases {
		d.whole, d.text = d.text, kept.String()
	}
}

// WithSchemas returns the whole object for one that was read with Parser.OmitsSchemas.
func (o Object) WithSchemas() (Object, error) {
	d := o.source
	if d == nil || d.whole == "" || o.item > 0 {
		return o, nil
	}
	if err := CheckYAML(o.File, []byte(d.whole)); err != nil {
		return o, err
	}
	o.source = &document{file: d.file, number: d.number, text: d.whole, line: d.line, firstContent: d.firstContent}
	objects, err := o.source.objects()
	if len(objects) > 0 {
		o.Unstructured = objects[0].Unstructured
	}
	return o, err
}
