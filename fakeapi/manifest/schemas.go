package manifest

import "strings"

// omitSchemas removes each openAPIV3Schema from the text of a CRD, if the CRD is formatted as
// kubectl prints it. This saves parsing time: schemas make up most of the YAML that is exported
// from a cluster.
func (d *document) omitSchemas() {
	if !strings.Contains("\n"+d.text, "\nkind: CustomResourceDefinition\n") {
		return
	}
	var kept strings.Builder
	inner := "" // the minimum indentation of the lines inside the current schema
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
	hasAliases := strings.Contains(kept.String(), " *") // their anchors may have been in a removed schema
	if kept.Len() < len(d.text) && !hasAliases {
		d.whole, d.text = d.text, kept.String()
	}
}

// WithSchemas returns a CRD with the schemas that Parser.OmitsSchemas skipped. It returns other
// objects unchanged.
func (o Object) WithSchemas() (Object, error) {
	d := o.source
	if d == nil || d.whole == "" || o.inside != "" {
		return o, nil
	}
	if err := CheckYAML(o.File, []byte(d.whole)); err != nil {
		return o, err
	}
	o.source = &document{file: d.file, number: d.number, text: d.whole, line: d.line, firstContent: d.firstContent}
	objects, err := o.source.objects(Parser{})
	if len(objects) > 0 {
		o.Unstructured = objects[0].Unstructured
	}
	return o, err
}
