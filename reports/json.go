package reports

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	kjson "sigs.k8s.io/json"
)

// WriteJSON writes the report in the format of report.json.
func WriteJSON(w io.Writer, r Report) error {
	data, err := marshal(r)
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// ReadJSON reads a report that WriteJSON wrote. It returns an error if the file has another schema
// version, unknown fields, or counts or verdicts that do not follow from the results. All errors
// begin with name, such as the name of the file.
func ReadJSON(name string, data []byte) (Report, error) {
	r, err := readJSON(data)
	if err != nil {
		return Report{}, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

func readJSON(data []byte) (Report, error) {
	var head struct {
		SchemaVersion *int `json:"schemaVersion"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return Report{}, locate(data, err)
	}
	switch {
	case head.SchemaVersion == nil:
		return Report{}, errors.New("not a Gatehouse report: schemaVersion is missing")
	case *head.SchemaVersion != SchemaVersion:
		return Report{}, fmt.Errorf("schemaVersion %d is not supported: this version of Gatehouse reads %d",
			*head.SchemaVersion, SchemaVersion)
	}
	var r Report
	strict, err := kjson.UnmarshalStrict(data, &r)
	if err := errors.Join(append(strict, err)...); err != nil {
		return Report{}, err
	}
	if err := cmp.Or(checkKind(r), checkWords(r)); err != nil {
		return Report{}, err
	}
	if err := checkVerdict(r); err != nil {
		return Report{}, err
	}
	return r, nil
}

// locate adds the line and column to an error of encoding/json.
func locate(data []byte, err error) error {
	var syntax *json.SyntaxError
	var mistyped *json.UnmarshalTypeError
	var offset int64
	switch {
	case errors.As(err, &syntax):
		offset = syntax.Offset
	case errors.As(err, &mistyped):
		offset = mistyped.Offset
	default:
		return err
	}
	before := data[:min(max(offset-1, 0), int64(len(data)))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := len(before) - bytes.LastIndexByte(before, '\n')
	return fmt.Errorf("line %d, column %d: %w", line, column, err)
}

// checkWords returns an error if a field has a value outside its closed list.
func checkWords(r Report) error {
	var errs []error
	for i, b := range r.Behaviors {
		at := fmt.Sprintf("behaviors[%d]", i)
		errs = append(errs, checkWord(at+".level", b.Level), checkWord(at+".kind", b.Kind))
	}
	for i, result := range r.Results {
		at := fmt.Sprintf("results[%d]", i)
		errs = append(errs, checkWord(at+".outcome", result.Outcome))
		for j, d := range result.Decided {
			errs = append(errs, checkWord(fmt.Sprintf("%s.decided[%d].ruling", at, j), d.Ruling))
		}
		if result.Cause != "" {
			errs = append(errs, checkWord(at+".cause", result.Cause))
		}
	}
	return errors.Join(errs...)
}

// word is a string type with a closed list of values.
type word interface {
	~string
	Values() []string
}

func checkWord[W word](path string, w W) error {
	if slices.Contains(w.Values(), string(w)) {
		return nil
	}
	return fmt.Errorf("%s: %q is not supported: use one of %q", path, w, w.Values())
}

// checkVerdict returns an error if the report's verdict, counts, reasons or order differ from what
// the results give.
func checkVerdict(r Report) error {
	want := assemble(r.run())
	if want.Verdict != r.Verdict || want.ExitStatus != r.ExitStatus {
		return fmt.Errorf("the verdict is %q with exit status %d, but the results give %q with %d",
			r.Verdict, r.ExitStatus, want.Verdict, want.ExitStatus)
	}
	for i, b := range want.Behaviors {
		if got := r.Behaviors[i]; got.Verdict != b.Verdict {
			return fmt.Errorf("behaviors[%d].verdict: behavior %s is %q, but the cases give %q", i, b.ID,
				got.Verdict, b.Verdict)
		}
	}
	gotData, err := marshal(r)
	if err != nil {
		return err
	}
	wantData, err := marshal(want)
	if err != nil {
		return err
	}
	if !bytes.Equal(gotData, wantData) {
		return errors.New("the counts, reasons or order do not match the results")
	}
	return nil
}

// marshal returns the text of report.json. The encoder writes a byte that is not UTF-8 as the
// escape \ufffd, but the character U+FFFD itself unescaped. So marshal encodes a report with such
// an escape a second time, after decoding it. Otherwise the text would change when it is read and
// written again.
func marshal(r Report) ([]byte, error) {
	data, err := encode(r)
	if err != nil || !bytes.Contains(data, []byte(`\ufffd`)) {
		return data, err
	}
	var seen Report
	if err := json.Unmarshal(data, &seen); err != nil {
		return nil, err
	}
	return encode(seen)
}

func encode(r Report) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(r); err != nil {
		return nil, fmt.Errorf("encode the report: %w", err)
	}
	return out.Bytes(), nil
}
