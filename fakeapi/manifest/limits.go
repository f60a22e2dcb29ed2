package manifest

import (
	"fmt"
	"io"
	"io/fs"
	"os"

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
	return readAndClose(name, file)
}

// ReadFS is like ReadFile for a file in fsys.
func ReadFS(fsys fs.FS, name string) ([]byte, error) {
	file, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	return readAndClose(name, file)
}

func readAndClose(name string, file fs.File) ([]byte, error) {
	defer file.Close() // the file is only read
	data, err := ReadAll(file, MaxFile)
	if err == TooLargeError(MaxFile) {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return data, err
}
