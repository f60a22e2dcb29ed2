package stacktrace

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// The files in testdata are the output of small programs with planted bugs. Only their directories
// were renamed. The programs use controller-runtime 0.25 with klog; Spring Boot 3.5 with WebFlux, and
// Quarkus 3.33, both with fabric8 and Jackson; Rust 1.95, with and without RUST_BACKTRACE=1; and
// Ruby 3.1, alone and with Logger, WEBrick 1.8 and Sinatra 3.0.

func recorded(t *testing.T, name string) string {
	t.Helper()
	output, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(output)
}

func TestRecordedCrashes(t *testing.T) {
	const (
		nilMap      = "panic: assignment to entry in nil map"
		badQuantity = "java.lang.NumberFormatException: Character array contains more than one decimal point."
		badNumber   = `java.lang.NumberFormatException: For input string: "wrapped"`
		badJSON     = "com.fasterxml.jackson.databind.exc.MismatchedInputException: Cannot construct instance"
		inLibrary   = "a library (a debug build with RUST_BACKTRACE=1 shows the caller): bytes.rs:374:28"
		noMethod    = "NoMethodError: undefined method `each' for nil:NilClass"
		badResult   = "panic: called `Result::unwrap()` on an `Err` value"
	)
	for name, want := range map[string]struct{ place, exception string }{
		"klog-map":     {"/workspace/main.go:36", nilMap},
		"klog-json":    {"/workspace/main.go:36", nilMap},
		"klog-library": {"/workspace/main.go:32", "panic: cannot parse '1.2.3'"},
		"klog-lines":   {"/workspace/main.go:34", "panic: no size"},

		"quarkus-cpu":     {"Rules.java:10", badQuantity},
		"quarkus-memory":  {"Rules.java:11", badQuantity},
		"quarkus-json":    {"Rules.java:12", badJSON},
		"quarkus-wrapped": {"Rules.java:16", badNumber},
		"webflux-cpu":     {"Rules.java:10", badQuantity},
		"webflux-json":    {"Rules.java:12", badJSON},
		"webflux-null":    {"Rules.java:13", "java.lang.NullPointerException: Cannot invoke"},
		"webflux-wrapped": {"Rules.java:16", badNumber},

		"ruby-plain":   {"/app/hook.rb:2", noMethod},
		"ruby-logger":  {"/app/hook.rb:6", "JSON::ParserError: 859: unexpected token at '{'"},
		"ruby-webrick": {"/app/hook.rb:2", noMethod},
		"ruby-sinatra": {"/app/hook.rb:2", noMethod},

		"rust-unwrap":           {"src/main.rs:9", badResult},
		"rust-assert":           {"src/main.rs:8", "panic: assertion `left == right` failed: the size is wrong"},
		"rust-prefix":           {inLibrary, "panic: range end out of bounds: 9 <= 4"},
		"rust-backtrace-prefix": {"./src/main.rs:6", "panic: range end out of bounds: 9 <= 4"},
		"rust-backtrace-suffix": {"./src/main.rs:7", "panic: range end out of bounds: 7 <= 4"},
		"rust-backtrace-unwrap": {"src/main.rs:9", badResult},
	} {
		plain := recorded(t, name)
		outputs := map[string]string{"alone": plain, "twice in a log": "started\n" + plain + "next\n" + plain + "done\n"}
		if !strings.HasPrefix(name, "klog") {
			outputs["in JSON"] = `{"level":"ERROR","stack":` + strconv.Quote(plain) + "}\n"
		}
		for form, output := range outputs {
			found := Find(output)
			if len(found) != 1 || found.Place() != want.place || !strings.HasPrefix(found.Exception(), want.exception) {
				t.Errorf("%s, %s: got %d stack traces with %q at %q, want one with %q at %q",
					name, form, len(found), found.Exception(), found.Place(), want.exception, want.place)
			}
			if got := found.OwnCode().String(); got != strings.TrimPrefix(want.place, inLibrary) {
				t.Errorf("%s, %s: the own code is at %q, but the place is %q", name, form, got, want.place)
			}
			if strings.Contains(found.Exception(), "stacktrace") {
				t.Errorf("%s, %s: the exception has other fields of the log: %s", name, form, found.Exception())
			}
		}
	}
}

func TestRecordedCrashesStayApart(t *testing.T) {
	for want, names := range map[string][2]string{
		"Rules.java:10, Rules.java:11":     {"quarkus-cpu", "quarkus-memory"},
		"/app/hook.rb:2, /app/hook.rb:6":   {"ruby-plain", "ruby-logger"},
		"Rules.java:13, Rules.java:16":     {"webflux-wrapped", "webflux-null"},
		"./src/main.rs:6, ./src/main.rs:7": {"rust-backtrace-prefix", "rust-backtrace-suffix"},
	} {
		if got := Find(recorded(t, names[0]) + recorded(t, names[1])).Place(); got != want {
			t.Errorf("%s: got the places %q, want %q", names, got, want)
		}
	}
}

func TestRecordedCrashesAtEnd(t *testing.T) {
	for name, want := range map[string]string{
		"rust-unwrap": "src/main.rs:9", "rust-backtrace-unwrap": "src/main.rs:9", "quarkus-wrapped": "Rules.java:16",
		"ruby-plain": "/app/hook.rb:2",
	} {
		if got := AtEnd(recorded(t, name)).Place(); got != want {
			t.Errorf("%s: got the place %q, want %q", name, got, want)
		}
	}
}
