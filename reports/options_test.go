package reports

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/term"
)

func TestTerminalOptions(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	env := func(pairs map[string]string) func(string) string {
		return func(name string) string { return pairs[name] }
	}
	for name, tc := range map[string]struct {
		env  map[string]string
		want TextOptions
	}{
		"a file":            {nil, TextOptions{}},
		"a width":           {map[string]string{"COLUMNS": "72"}, TextOptions{Width: 72}},
		"a width of no use": {map[string]string{"COLUMNS": "wide"}, TextOptions{}},
		"a negative width":  {map[string]string{"COLUMNS": "-1"}, TextOptions{}},
	} {
		if got := TerminalOptions(f, env(tc.env)); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestTerminalOptionsOfTerminal(t *testing.T) {
	f, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skip(err)
	}
	defer f.Close()
	if !term.IsTerminal(int(f.Fd())) {
		t.Skip("/dev/ptmx is not a terminal")
	}
	for name, tc := range map[string]struct {
		env   map[string]string
		color bool
	}{
		"a terminal":        {map[string]string{"TERM": "xterm"}, true},
		"NO_COLOR is set":   {map[string]string{"TERM": "xterm", "NO_COLOR": "0"}, false},
		"NO_COLOR is empty": {map[string]string{"TERM": "xterm", "NO_COLOR": ""}, true},
		"a dumb terminal":   {map[string]string{"TERM": "dumb"}, false},
	} {
		if got := TerminalOptions(f, func(name string) string { return tc.env[name] }); got.Color != tc.color {
			t.Errorf("%s: color is %t, want %t", name, got.Color, tc.color)
		}
	}
}
