package main

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

// enum is a string type with constants. A schema contains its values, but not what they mean.
type enum struct {
	comment string
	values  []string
	// comments are those of the constants, by value.
	comments map[string]string
}

// readEnums returns the enums of the packages in some directories, by their headings, such as Needs.
func readEnums(dirs ...string) (map[string]enum, error) {
	enums := map[string]enum{}
	for _, dir := range dirs {
		paths, _ := filepath.Glob(dir + "/*.go") // the pattern is valid
		positions := token.NewFileSet()
		var files []*ast.File
		for _, path := range paths {
			parsed, err := parser.ParseFile(positions, path, nil, parser.ParseComments)
			if err != nil {
				return nil, err
			}
			files = append(files, parsed)
		}
		documentation, err := doc.NewFromFiles(positions, files, dir)
		if err != nil {
			return nil, err
		}
		for _, t := range documentation.Types {
			enums[t.Name+"s"] = enumOf(t)
		}
	}
	return enums, nil
}

func enumOf(t *doc.Type) enum {
	e := enum{comment: t.Doc, comments: map[string]string{}}
	for _, group := range t.Consts {
		for _, spec := range group.Decl.Specs {
			constant := spec.(*ast.ValueSpec)
			for _, expression := range constant.Values {
				if literal, ok := expression.(*ast.BasicLit); ok {
					value := strings.Trim(literal.Value, `"`)
					e.values = append(e.values, value)
					e.comments[value] = constant.Doc.Text()
				}
			}
		}
	}
	return e
}
