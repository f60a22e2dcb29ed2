package webhook

import "testing"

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
		if got := withOwnFrames(output); got != want {
			t.Errorf("got\n%q\nwant\n%q", got, want)
		}
	}
}
