package manifest

import (
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
)

// Limits on the size of input, in bytes.
const (
	// MaxFile is the limit for a file, and for standard input.
	MaxFile = 256 << 20
	// MaxBody is the limit for the body of an HTTP request or response.
	MaxBody = 64 << 20
	// MaxExpansion is the limit for the total size of the values that YAML aliases, or the ${name}
	// references of a case, expand to.
	MaxExpansion = 32 << 20
)

// MaxDepth is the limit for the levels of mappings and lists in a document. Some work grows with the
// square of the depth.
const MaxDepth = 200

// ValueSize is the estimated memory overhead of one decoded value, in bytes. A value counts toward
// MaxExpansion with ValueSize plus the length of its text.
const ValueSize = 128

// Each copy operation of a JSON patch can double the size of an object, so limit the total. The
// package comment explains why this must happen in init.
func init() { jsonpatch.AccumulatedCopySizeLimit = 3 << 20 }

// TooLargeError means that an input exceeds a limit. Its value is the limit in bytes.
type TooLargeError int

func (e TooLargeError) Error() string {
	return fmt.Sprintf("the content is larger than the limit of %d MiB", int(e)>>20)
}

// TooDeepError means that the document at a position has more than MaxDepth levels.
type TooDeepError struct{ Position Position }

func (e *TooDeepError) Error() string { return fmt.Sprintf("%s: %s", e.Position, tooDeep()) }

func tooDeep() string {
	return fmt.Sprintf("the values are nested too deeply: want at most %d levels", MaxDepth)
}

// isDeeperThan reports whether a decoded value has more levels of mappings and lists than a limit.
func isDeeperThan(value any, limit int) bool {
	var children iter.Seq[any]
	switch value := value.(type) {
	case map[string]any:
		children = maps.Values(value)
	case []any:
		children = slices.Values(value)
	default:
		return false
	}
	if limit == 0 {
		return true
	}
	for child := range children {
		if isDeeperThan(child, limit-1) {
			return true
		}
	}
	return false
}

// ReadAll is like io.ReadAll, but returns a TooLargeError if r has more than limit bytes.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return nil, TooLargeError(limit)
	}
	return data, err
}

// ReadFile is like os.ReadFile, but returns a TooLargeError if the file has more than MaxFile bytes.
func ReadFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return ReadAndClose(name, file)
}

// ReadFS is like ReadFile for a file in fsys.
func ReadFS(fsys fs.FS, name string) ([]byte, error) {
	file, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	return ReadAndClose(name, file)
}

// ReadAndClose is like ReadFile for an open file. It does not read a file whose size is too large.
func ReadAndClose(name string, file fs.File) ([]byte, error) {
	defer file.Close() // the file is only read
	tooLarge := &fs.PathError{Op: "read", Path: name, Err: TooLargeError(MaxFile)}
	if info, err := file.Stat(); err == nil && info.Size() > MaxFile {
		return nil, tooLarge
	}
	data, err := ReadAll(file, MaxFile) // a pipe has no size
	if err == TooLargeError(MaxFile) {
		return nil, tooLarge
	}
	return data, err
}
