package exchange

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/types"
)

// File is a file with requests and responses.
type File struct {
	Cases []*Case
	// lines are the lines of the file without the recorded responses.
	lines []string
}

// Case is a named sequence of requests that has its own namespace.
type Case struct {
	Name  string
	Steps []*Step
}

// Namespace returns the namespace of the case, $ns.
func (c *Case) Namespace() string {
	return strings.Trim(regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(c.Name), "-"), "-")
}

// Step is a request and its response.
type Step struct {
	// Line is the line number of the request in the file.
	Line int
	// Response contains the recorded lines without "< ".
	Response []string
	// Deviation describes how the response of another server may differ, except in its status code.
	// It is empty if the response must be equal.
	Deviation string

	method, path string
	watch        bool
	headers      http.Header
	yaml, raw    []string
	show         []string
	captures     []capture
	events       int // the number of watch events to read; 0 reads all
	until        string

	// end is the index in File.lines at which Bytes inserts the response.
	end int
}

// capture sets a variable from a response.
type capture struct{ name, path string }

// patchTypes maps the pseudo-methods that a file can use to the content types of their PATCH
// requests.
var patchTypes = map[string]types.PatchType{
	"MERGE": types.MergePatchType, "STRATEGIC": types.StrategicMergePatchType,
	"JSONPATCH": types.JSONPatchType, "APPLY": types.ApplyYAMLPatchType,
}

var (
	requestLine = regexp.MustCompile(`^([A-Z]+) (/\S*)$`)
	headerLine  = regexp.MustCompile(`^([A-Za-z-]+): (.*)$`)
	captureLine = regexp.MustCompile(`^\$([a-z0-9]+) = (\.\S+)$`)
)

// Parse parses a file.
func Parse(data []byte) (*File, error) {
	f := &File{}
	for i, line := range strings.Split(strings.TrimSuffix(string(data), "\n"), "\n") {
		if response, ok := strings.CutPrefix(line, "<"); ok {
			step := f.step()
			if step == nil {
				return nil, fmt.Errorf("line %d: a response without a request", i+1)
			}
			step.Response = append(step.Response, strings.TrimPrefix(response, " "))
			continue
		}
		f.lines = append(f.lines, line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if err := f.parseLine(line, i+1); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if step := f.step(); step != nil {
			step.end = len(f.lines)
		}
	}
	return f, nil
}

// step returns the last step of the last case, or nil.
func (f *File) step() *Step {
	if len(f.Cases) == 0 {
		return nil
	}
	steps := f.Cases[len(f.Cases)-1].Steps
	if len(steps) == 0 {
		return nil
	}
	return steps[len(steps)-1]
}

func (f *File) parseLine(line string, number int) error {
	if name, ok := strings.CutPrefix(line, "== "); ok {
		f.Cases = append(f.Cases, &Case{Name: name})
		return nil
	}
	if len(f.Cases) == 0 {
		return fmt.Errorf("%q: want a case first", line)
	}
	if match := requestLine.FindStringSubmatch(line); match != nil {
		step := &Step{Line: number, method: match[1], path: match[2], headers: http.Header{}}
		if patch, ok := patchTypes[step.method]; ok {
			step.method = http.MethodPatch
			step.headers.Set("Content-Type", string(patch))
		}
		if step.method == "WATCH" {
			step.method, step.watch = http.MethodGet, true
		}
		c := f.Cases[len(f.Cases)-1]
		c.Steps = append(c.Steps, step)
		return nil
	}
	step := f.step()
	if step == nil {
		return fmt.Errorf("%q: want a request first", line)
	}
	return step.parseLine(line)
}

// parseLine parses a line that belongs to a request.
func (s *Step) parseLine(line string) error {
	mark, rest, _ := strings.Cut(line, " ")
	switch match := captureLine.FindStringSubmatch(line); {
	case mark == "|":
		s.yaml = append(s.yaml, rest)
	case mark == ">":
		s.raw = append(s.raw, rest)
	case mark == "?":
		s.show = append(s.show, strings.Fields(rest)...)
	case mark == "~":
		s.until = rest
	case mark == "%":
		s.Deviation = rest
	case mark == "!":
		count, err := strconv.Atoi(rest)
		if err != nil {
			return err
		}
		s.events = count
	case match != nil:
		s.captures = append(s.captures, capture{match[1], match[2]})
	default:
		header := headerLine.FindStringSubmatch(line)
		if header == nil {
			return fmt.Errorf("unknown kind of line: %q", line)
		}
		s.headers.Add(header[1], header[2])
	}
	return nil
}

// Bytes returns the file with the current responses of its steps.
func (f *File) Bytes() []byte {
	var out bytes.Buffer
	at := 0
	copyTo := func(end int) {
		for ; at < end; at++ {
			fmt.Fprintln(&out, f.lines[at])
		}
	}
	for _, c := range f.Cases {
		for _, step := range c.Steps {
			copyTo(step.end)
			for _, line := range step.Response {
				fmt.Fprintln(&out, "< "+line)
			}
		}
	}
	copyTo(len(f.lines))
	return out.Bytes()
}
