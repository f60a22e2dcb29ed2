package stacktrace

import (
	"strconv"
	"strings"
	"testing"
)

func TestWithOwnFrames(t *testing.T) {
	const (
		library = "net/http.(*conn).serve()\n\t/usr/local/go/src/net/http/server.go:1 +0x1\n"
		own     = "main.decide()\n\t/src/shop/main.go:12 +0x1\n"
	)
	for output, want := range map[string]string{
		"panic\n" + library + library + own + library: "panic\n\t... 2 frames of libraries\n" + own +
			"\t... 1 frame of libraries\n\n",
		"panic\n" + library: "panic\n" + library,
		`{"stack":"panic\nmain.decide()\n\t/src/shop/main.go:12"}`: "{\"stack\":\"panic\nmain.decide()\n" +
			"\t/src/shop/main.go:12\"}\n",
		"Error\n    at parse (node:internal/url:1:1)\n    at decide (/app/hook.js:3:1)\n": "Error\n" +
			"\t... 1 frame of libraries\n    at decide (/app/hook.js:3:1)\n\n",
	} {
		if got := WithOwnFrames(output); got != want {
			t.Errorf("got\n%q\nwant\n%q", got, want)
		}
	}
}

func TestHasCrash(t *testing.T) {
	const goFrame = "main.decide()\n\t/src/shop/main.go:12 +0x1\n"
	for output, want := range map[string]bool{
		"Traceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 'labels'": true,
		`{"exc_info": "Traceback (most recent call last):\n  File \"a.py\", line 1"}`:     true,
		"java.lang.NullPointerException\n\tat shop.Hook.decide(Hook.java:12)\n":           true,
		`{"stack":"TypeError: a is undefined\n    at decide (/src/hook.js:12:3)"}`:        true,
		"System.NullReferenceException\n   at Shop.Decide() in /src/Hook.cs:line 12\n":    true,
		"thread 'main' panicked at src/main.rs:12:3:":                                     true,
		"hook.rb:12:in `decide': undefined method":                                        true,
		"goroutine 7 [running]:\npanic({0x1, 0x2})\n\t/go/panic.go:1\n" + goFrame:         true,
		`{"stacktrace":"main.recover\n\t/src/a.go:1\nruntime.gopanic\n\t/go/panic.go:1"}`: true,

		`{"level":"error","stacktrace":"main.decide\n\t/src/shop/main.go:12"}`:        false,
		`{"level":"error","stacktrace":"Error\n    at decide (/src/hook.js:12:3)"}`:   false,
		"ERROR\tthe database is down\n" + goFrame:                                     false,
		"goroutine 7 [running]:\nruntime/debug.Stack()\n\t/go/stack.go:1\n" + goFrame: false,
		"[ERROR] Handler 'validate' failed permanently: the size is negative":         false,
		"denied\n  at 12:30:00": false,
	} {
		if got := HasCrash(output); got != want {
			t.Errorf("got %t for %q", got, output)
		}
	}
}

func TestFind(t *testing.T) {
	const (
		python    = "Traceback (most recent call last):\n  File \"a.py\", line 9\n  File \"a.py\", line 2\nKeyError"
		recovered = "goroutine 7 [running]:\nmain.recover()\n\t/a/serve.go:5\npanic({})\n\t/go/src/runtime/panic.go:1\n"
	)
	noise := strings.Repeat("reconciled\n", 5000)
	for trace, place := range map[string]string{
		python: "a.py:2",
		strings.ReplaceAll(python, "\n", "\n12:00 ERROR "):     "a.py:2",
		strings.ReplaceAll(python, "\n", "\nreconciled\n"):     "a.py:2",
		strings.Replace(python, "KeyError", "re.error: a", 1):  "a.py:2",
		recovered + "main.decide()\n\t/a/hook.go:12":           "/a/hook.go:12",
		"panic: a\n\nlib.Decide()\n\t/mod/lib@v1/lib.go:3":     "/mod/lib@v1/lib.go:3",
		"TypeError: a\n    at f (/a.js:3:1)\n    at /a.js:8:1": "/a.js:3",
		"thread 'main' panicked at src/main.rs:12:3:\nno size": "src/main.rs:12",
	} {
		output := noise + trace + "\n" + noise
		found := Find(output)
		if got := Excerpt(output); found.Place() != place || !strings.HasSuffix(got, trace) || len(got) > 200 {
			t.Errorf("got the place %q and the excerpt %.300q, want %q and %q", found.Place(), got, place, trace)
		}
	}
}

func TestExceptionAndPlace(t *testing.T) {
	const goFrames = "goroutine 1 [running]:\npanic()\n\t/go/src/runtime/panic.go:1\nmain.f()\n\t/app/main.go:3 +0x1\n"
	const python = "Traceback (most recent call last):\n  File \"/app/a.py\", line 3, in f\n    a[b]\nKeyError: 'b'\n"
	for output, want := range map[string]string{
		"panic: nil map\n\n" + goFrames:                                    "panic: nil map at /app/main.go:3",
		"http: panic serving 127.0.0.1:1: nil map\n" + goFrames:            "panic: nil map at /app/main.go:3",
		"some log\n" + goFrames:                                            " at /app/main.go:3",
		"some log\nTypeError: no b\n    at f (/app/a.js:3:1)\n":            "TypeError: no b at /app/a.js:3",
		"thread 'main' panicked at 'no b', src/a.rs:3:1\n":                 "panic: no b at src/a.rs:3",
		"TypeError: no b\n    at /app/java.js:3:1\n    at /app/a.js:9:1\n": "TypeError: no b at /app/java.js:3",
		python + "some log\n":                                              "KeyError: 'b' at /app/a.py:3",
	} {
		if traces := Find(output); traces.Exception()+" at "+traces.Place() != want {
			t.Errorf("got %s at %s, want %s", traces.Exception(), traces.Place(), want)
		}
	}
}

func TestFormsOfJava(t *testing.T) {
	const (
		header  = "shop.Invalid: a\n"
		library = "\tat java.base/java.lang.Integer.parseInt(Integer.java:1)\n"
		kafka   = "\tat org.apache.kafka.common.Config.parse(Config.java:2)\n"
		rules   = "\tat app//org.apache.flink.rules.Rules.check(Rules.java:3)\n"
		hook    = "\tat org.apache.flink.web.Hook.serve(Hook.java:4)\n"
	)
	for frames, want := range map[string]string{
		library + rules + hook:                                  "Rules.java:3",
		library + kafka + rules + hook:                          "Config.java:2 from Rules.java:3",
		library + "\t... suppressed 4 lines\n" + rules:          "Rules.java:3",
		rules + "\t... 2 more\nWrapped by: shop.Other\n" + hook: "Rules.java:3",
		hook + "\tSuppressed: shop.Other\n\t" + rules:           "Hook.java:4",
	} {
		inJSON := `{"message":"failed: java.lang.Error: b","error.stack_trace":` + strconv.Quote(header+frames) + "}\n"
		for _, output := range []string{header + frames, inJSON} {
			if found := Find(output); found.Place() != want || found.Exception() != "shop.Invalid: a" {
				t.Errorf("got %q at %q, want the place %q for:\n%s", found.Exception(), found.Place(), want, output)
			}
		}
	}
}

// TestPlaceInAnyDirectory has a crash in DIR/internal/hook.EXTENSION:42 for each language.
func TestPlaceInAnyDirectory(t *testing.T) {
	const (
		goRoot  = "/opt/My Tools/go/src/"
		goPanic = "panic: a\n\ngoroutine 7 [running]:\npanic({0x6b})\n\t" + goRoot + "runtime/panic.go:792 +0x1\n" +
			"internal/runtime/maps.(*Map).Put(0x1, {0x2, 0x3})\n\t" + goRoot + "internal/runtime/maps/map.go:1\n" +
			"strings.Repeat(...)\n\t" + goRoot + "strings/strings.go:2\n"
		goServer = "created by net/http.(*Server).Serve in goroutine 1\n\t" + goRoot + "net/http/server.go:3 +0x4\n"
	)
	for trace, extension := range map[string]string{
		goPanic + "example.com/shop/internal.f(...)\n\tFILE:42 +0x1d\n" + goServer: "go",
		goPanic + "shop/internal.(*Hook).f(0x1)\n\tFILE:42\n" + goServer:           "go",
		goPanic + "sync.example.com/internal.f()\n\tFILE:42\n" + goServer:          "go",

		pythonHeader + "\n  File \"FILE\", line 42\n  File \"<string>\", line 1\nKeyError\n":    "py",
		"TypeError: a\n    at Hook.f [as g] (FILE:42:7)\n    at run (node:internal/main:1:1)\n": "js",
		"TypeError: a\n    at async FILE:42:7\n    at run (/app/node_modules/a/a.js:1:1)\n":     "js",
		"System.NullReferenceException\n   at Shop.Hook.F(String a) in FILE:line 42\n":          "cs",
		"FILE:42:in `f': undefined method\n":                                                    "rb",
		"thread 'main' panicked at FILE:42:7:\nno size\n":                                       "rs",
		"PHP Fatal error:  Uncaught Error: a in FILE:42\nStack trace:\n#0 {main}\n":             "php",
	} {
		for _, dir := range []string{"/workspace", "/src", "/home/dev/My Projects/shop", "/Users/jörg/shop (old) v1.2"} {
			file := dir + "/internal/hook." + extension
			plain := strings.ReplaceAll(trace, "FILE", file)
			for _, output := range []string{plain, `{"stack":` + strconv.Quote(plain) + "}\n"} {
				if got := Find(output).Place(); got != file+":42" {
					t.Errorf("got the place %q for\n%s", got, output)
				}
			}
		}
	}
}

func TestOtherPaths(t *testing.T) {
	for output, want := range map[string]string{
		"panic: a\n\nsync.(*Once).Do()\n\tsync/once.go:1\nmain.f()\n\texample.com/shop/a.go:2\n": "example.com/shop/a.go:2",
		"panic: a\n\nmain.f()\n\tC:/My Projects/a.go:2 +0x1\n":                                   "C:/My Projects/a.go:2",
		"java.lang.Error\n\tat java.util.A.f(A.java:1)\n\tat shop.Hook.f(My Hook.kt:2)\n":        "My Hook.kt:2",
		pythonHeader + "\n  File \"/usr/bin/hook\", line 2, in f\nKeyError: 'a'\n":               "/usr/bin/hook:2",
		pythonHeader + "\n" + `  File "C:\new tests\a.py", line 2` + "\nKeyError: 'a'\n":         `C:\new tests\a.py:2`,
		"TypeError: a\n" + `    at f (C:\node_modules\a.js:1:1)` + "\n" + `    at C:\t\b.js:2:1`: `C:\t\b.js:2`,
	} {
		if got := Find(output).Place(); got != want {
			t.Errorf("got the place %q, want %q", got, want)
		}
	}
}

func TestAtEnd(t *testing.T) {
	const inGo = "panic: nil map\n\ngoroutine 1 [running]:\nmain.reconcile()\n\t/src/controller.go:12 +0x1d\n"
	const inPython = "Traceback (most recent call last):\n  File \"/src/a.py\", line 3, in f\n    x['a']\nKeyError: 'a'\n"
	const inNode = "TypeError: no a\n    at f (/src/a.js:3:1)\n\nNode.js v20.20.2\n"
	for output, want := range map[string]string{
		"started\n" + inGo:              "panic: nil map",
		inPython:                        "KeyError: 'a'",
		inNode:                          "TypeError: no a",
		inPython + "FATAL: giving up\n": "",
		"the lease is lost\n":           "",
	} {
		if got := AtEnd(output).Exception(); got != want {
			t.Errorf("got the exception %q, want %q for:\n%s", got, want, output)
		}
	}
}

func TestEndAlike(t *testing.T) {
	const crash = "panic: nil map\n\ngoroutine 1 [running]:\nmain.reconcile()\n\t/src/controller.go:12 +0x1d\n"
	const line = "2026/01/02 15:04:05 a connection is closed\n"
	other := strings.Replace(crash, ":12", ":40", 1)
	for name, test := range map[string]struct {
		a, b string
		want bool
	}{
		"the same crash":          {crash, line + crash, true},
		"no crash":                {line, "", true},
		"a line follows":          {crash, crash + line, true},
		"only one has a crash":    {crash, line, false},
		"another crash":           {crash, other, false},
		"another one, and a line": {crash, other + line, false},
		"another one follows":     {crash, crash + line + other, false},
	} {
		if EndAlike(test.a, test.b) != test.want || EndAlike(test.b, test.a) != test.want {
			t.Errorf("%s: want %t in both orders", name, test.want)
		}
	}
}

func TestAtEndWithASecondLine(t *testing.T) {
	const inRuby = "/src/a.rb:3:in `<main>': undefined method `sise' (NoMethodError)\nDid you mean?  size\n"
	if got := AtEnd(inRuby).Place(); got != "/src/a.rb:3" {
		t.Errorf("got the place %q", got)
	}
}
