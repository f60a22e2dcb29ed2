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
	// SharedFields are the types and fields of k8s.io/apimachinery that get a row.
	SharedFields []string `json:"sharedFields"`
}

// page is a page of the Kubernetes website.
type page struct {
	// Name stands for the URL in the places of an omission.
	Name  string `json:"name"`
	Title string `json:"title"`
	URL   string `json:"url"`
	// Version says which version of the page was read.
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
