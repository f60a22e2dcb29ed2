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
	Reasons      []reason `json:"reasons"`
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

// reason says why some statements have no case.
type reason struct {
	Title     string     `json:"title"`
	Omissions []omission `json:"omissions"`
}

// omission is a documented statement without a case.
type omission struct {
	// Places have the forms Type, Type.field and page#anchor.
	Places []string `json:"places"`
	Text   string   `json:"text"`
	// See are the ids of behaviors that show what the server does instead, or a part of the statement.
	See []string `json:"see"`
}

func readDocuments() (documents, error) {
	var docs documents
	if err := yaml.UnmarshalStrict([]byte(documentsFile), &docs); err != nil {
		return documents{}, fmt.Errorf("documents.yaml: %w", err)
	}
	return docs, nil
}
