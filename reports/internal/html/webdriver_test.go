package html

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// browser is a session of Chromium. It speaks WebDriver (https://www.w3.org/TR/webdriver2/), whose clicks
// go through the layout as those of a user do.
type browser struct{ session string }

type object = map[string]any

// startBrowser starts Chromium for the rest of a test. It skips the test if chromedriver is not installed.
func startBrowser(t *testing.T) browser {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: it starts a browser")
	}
	path, err := exec.LookPath("chromedriver")
	if err != nil {
		t.Skip("needs Chromium and chromedriver, to use the page as people do")
	}
	home := t.TempDir()
	driver := exec.Command(path, "--port=0")
	driver.Env = append(os.Environ(), "HOME="+home)
	b := browser{"http://127.0.0.1:" + portOf(t, driver) + "/session"}

	flags := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
	}
	if os.Geteuid() == 0 { // Chromium does not start with its sandbox then
		flags = append(flags, "--no-sandbox")
	}
	var created struct{ SessionID string }
	b.call(t, http.MethodPost, "", object{"capabilities": object{"alwaysMatch": object{
		"goog:chromeOptions": object{"args": flags}, "goog:loggingPrefs": object{"browser": "SEVERE"},
	}}}, &created)
	b.session += "/" + created.SessionID
	t.Cleanup(func() { b.call(t, http.MethodDelete, "", nil, nil) })
	return b
}

// portOf starts chromedriver, and returns the port that it has chosen.
func portOf(t *testing.T, driver *exec.Cmd) string {
	t.Helper()
	out, err := driver.StdoutPipe()
	if err == nil {
		err = driver.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = driver.Process.Kill() // it may have ended
		_ = driver.Wait()         // it was killed
	})
	started := regexp.MustCompile(`started successfully on port (\d+)`)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if match := started.FindStringSubmatch(lines.Text()); match != nil {
			return match[1]
		}
	}
	t.Fatal("chromedriver has not started")
	return ""
}

// call sends a command, and decodes its value into result, which may be nil.
func (b browser) call(t *testing.T, method, path string, body, result any) {
	t.Helper()
	data, _ := json.Marshal(body) // no error for plain data
	request, err := http.NewRequest(method, b.session+path, bytes.NewReader(bytes.TrimSuffix(data, []byte("null"))))
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if data, err = io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %v: got %.300s and the error %v", path, body, data, err)
	}
	if err := json.Unmarshal(data, &struct{ Value any }{result}); err != nil {
		t.Fatal(err)
	}
}

func (b browser) post(t *testing.T, path string, body object) {
	t.Helper()
	b.call(t, http.MethodPost, path, body, nil)
}

// open shows a page, which it serves with a Content-Security-Policy unless that is "". At the end of the
// test, it reports the errors of the page's script.
func (b browser) open(t *testing.T, page, policy, fragment string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		_, _ = io.WriteString(w, page) // the browser would show the error
	}))
	t.Cleanup(func() {
		var log []struct{ Source, Message string }
		b.call(t, http.MethodPost, "/se/log", object{"type": "browser"}, &log)
		for _, entry := range log {
			if entry.Source == "javascript" {
				t.Errorf("the script fails: %s", entry.Message)
			}
		}
		server.CloseClientConnections()
		server.Close()
	})
	b.post(t, "/url", object{"url": server.URL + "/" + fragment})
}

func (b browser) resize(t *testing.T, width int) {
	t.Helper()
	b.post(t, "/goog/cdp/execute", object{"cmd": "Emulation.setDeviceMetricsOverride", "params": object{
		"width": width, "height": 700, "deviceScaleFactor": 1, "mobile": false,
	}})
}

// element returns the path of the first element that matches a CSS selector.
func (b browser) element(t *testing.T, selector string) string {
	t.Helper()
	var found map[string]string
	b.call(t, http.MethodPost, "/element", object{"using": "css selector", "value": selector}, &found)
	return "/element/" + found["element-6066-11e4-a52e-4f735466cecf"]
}

func (b browser) click(t *testing.T, selector string) {
	t.Helper()
	b.post(t, b.element(t, selector)+"/click", object{})
}

// want waits until a JavaScript expression has a value, as text. It may use $ and $$ to select elements.
func (b browser) want(t *testing.T, expression, want string) {
	t.Helper()
	script := `const $ = (s) => document.querySelector(s), $$ = (s) => [...document.querySelectorAll(s)];
for (const end = Date.now() + 20000; ; await new Promise(requestAnimationFrame)) {
  const got = String(await (` + expression + `));
  if (got === arguments[0] || Date.now() > end) return got;
}`
	var got string
	b.call(t, http.MethodPost, "/execute/sync", object{"script": script, "args": []string{want}}, &got)
	if got != want {
		t.Errorf("%s is %q, want %q", expression, got, want)
	}
}
