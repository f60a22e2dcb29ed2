// Package baseline reads and writes files with the keys of known findings, one in each line.
package baseline

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Read returns the keys in a baseline, which must begin with a prefix. The path may be empty. The file may be
// absent if it is going to be written.
func Read(path, prefix string, isWritten bool) (sets.Set[string], error) {
	keys := sets.New[string]()
	if path == "" {
		if isWritten {
			return nil, errors.New("the baseline to write has no name: set --baseline FILE")
		}
		return keys, nil
	}
	data, err := manifest.ReadFile(path)
	if isAbsent := errors.Is(err, fs.ErrNotExist); isAbsent && !isWritten {
		return nil, fmt.Errorf("read the baseline: %w: --write-baseline writes it", err)
	} else if err != nil && !isAbsent {
		return nil, fmt.Errorf("read the baseline: %w", err)
	}
	for i, line := range strings.Split(string(data), "\n") {
		switch line = strings.TrimSpace(line); {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, prefix):
			keys.Insert(line)
		default:
			return nil, fmt.Errorf("%s:%d: want a finding that begins with the id of its rule", path, i+1)
		}
	}
	return keys, nil
}

// Update returns the keys for a new baseline, and a note for each known key that it omits. It keeps a key that
// was not found unless isComplete reports that the run would have found it.
func Update(known, found sets.Set[string], isComplete func(key string) bool) (keys sets.Set[string], notes []string) {
	keys = known.Union(found)
	for _, key := range sets.List(known.Difference(found)) {
		if isComplete(key) {
			keys.Delete(key)
			notes = append(notes, "No longer found, so it can be removed from the baseline: "+key)
		}
	}
	return keys, notes
}

// Write writes the baseline of a command, and returns a note that says so.
func Write(path, command string, keys sets.Set[string]) (note string, err error) {
	err = reports.WriteFile(path, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "# Known findings of %s, one in each line. --write-baseline writes this file.\n%s",
			command, strings.Join(append(sets.List(keys), ""), "\n"))
		return err
	})
	return fmt.Sprintf("Wrote %d findings to the baseline %s.", len(keys), path), err
}
