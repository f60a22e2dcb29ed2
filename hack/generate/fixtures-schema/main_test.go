package main

import (
	"bytes"
	"os"
	"testing"
)

func TestSchemasAreUpToDate(t *testing.T) {
	t.Chdir("../../../fixtures/format")
	for file, tables := range map[string]bool{fixturesFile: false, tablesFile: true} {
		want, err := generate(tables)
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			t.Errorf("fixtures/%s is out of date: run make generate", file)
		}
	}
}
