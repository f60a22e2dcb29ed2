package reports

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"unicode"
	"unicode/utf8"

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
// version, unknown fields, or a verdict that does not follow from the result. All errors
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
	if err := checkWords(r); err != nil {
		return Report{}, err
	}
	if r.Verdict == VerdictPartial && r.ExitStatus == 0 { // as v0.1.0 wrote it
		r.ExitStatus = r.Verdict.ExitStatus()
	}
	if err := checkVerdict(r); err != nil {
		return Report{}, err
	}
	r.Summary = summary(r.Result, r.Verdict) // another version of Gatehouse may have worded it differently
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

// checkWords returns an error if an enum field of the report, such as the outcome of a case, has an
// unknown value.
func checkWords(r Report) error {
	var errs []error
	for i, f := range r.Findings {
		errs = append(errs, checkWord(fmt.Sprintf("findings[%d].level", i), f.Level))
	}
	for i, b := range cmp.Or(r.Conformance, &Conformance{}).Behaviors {
		at := fmt.Sprintf("conformance.behaviors[%d]", i)
		errs = append(errs, checkWord(at+".level", b.Level), checkWord(at+".kind", b.Kind))
	}
	for i, result := range r.Cases {
		at := fmt.Sprintf("cases[%d]", i)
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

// word is an enum: a string type whose Values method lists all valid values.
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

// checkVerdict recomputes the verdicts of a report from its findings, gaps and cases. It returns an
// error if they differ from the stored verdicts, as they can in a file that was edited.
func checkVerdict(r Report) error {
	want := New(r.Result)
	if want.Verdict != r.Verdict || want.ExitStatus != r.ExitStatus {
		return fmt.Errorf("the verdict is %q with exit status %d, but the report's contents imply %q with %d",
			r.Summary, r.ExitStatus, want.Summary, want.ExitStatus)
	}
	for _, c := range r.Cases {
		if c.Outcome == Fail && !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Case == c.ID }) {
			return fmt.Errorf("the case %s failed, but the report has no finding for it", c.ID)
		}
	}
	for _, f := range cmp.Or(r.Conformance, &Conformance{}).Faults {
		if !f.HasValidReleases() {
			return fmt.Errorf("the fault %s has an invalid release: want one such as 1.34.3", f.ID)
		}
	}
	if r.Conformance != nil && !reflect.DeepEqual(r.Conformance,
		newConformance(r.Conformance.source(), r.Target, r.Cases)) {
		return errors.New("the report's verdicts on behaviors do not follow from the cases")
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
	return escapeForLogs(out.Bytes()), nil
}

// escapeForLogs makes JSON safe to print in a terminal or a CI log. It writes control characters,
// and the second # of CI commands such as ##[error], as \u escapes. These characters occur only
// inside strings, so the decoded value does not change.
func escapeForLogs(data []byte) []byte {
	escaped := make([]byte, 0, len(data))
	var previous rune
	for _, r := range string(data) {
		isControl := (r != '\n' && unicode.IsControl(r)) || unicode.Is(unicode.Bidi_Control, r)
		if isControl || (r == '#' && previous == '#') {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
		previous = r
	}
	return escaped
}
