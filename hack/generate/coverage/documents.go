package main

import (
	_ "embed"
	"fmt"

	"sigs.k8s.io/yaml"
)

//go:embed documents.yaml
var documentsFile string

// documents is the content of documents.yaml.
type documents struct {
	Pages []page `json:"pages"`
	// SharedFields are the types and fields of k8s.io/apimachinery that get a row in coverage.md,
	// such as LabelSelector.
	SharedFields []string `json:"sharedFields"`
}

// page is a page of the Kubernetes website.
type page struct {
	// Name is the short name of the page. behaviors.yaml uses it to refer to a section, as in
	// webhooks#side-effects.
	Name  string `json:"name"`
	Title string `json:"title"`
	URL   string `json:"url"`
	// Version says which version of the page the behaviors were compared with.
	Version string `json:"version"`
	// Sections are the anchors of the headings.
	Sections []string `json:"sections"`
}

func readDocuments() (documents, error) {
	var docs documents
	if err := yaml.UnmarshalStrict([]byte(documentsFile), &docs); err != nil {
		return documents{}, fmt.Errorf("documents.yaml: %w", err)
	}
	return docs, nil
}
