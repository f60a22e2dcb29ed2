// Package samples tests the samples in this directory: it decodes each file strictly and runs its
// shell parts with fake programs. gatehouse serve takes the place of the user's API server.
package samples

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	kyaml "sigs.k8s.io/yaml"
)

// These types contain the fields that the samples use.
type (
	gitHubWorkflow struct {
		Name        string
		On          map[string]any
		Permissions map[string]string
		Jobs        map[string]gitHubJob
	}
	gitHubJob struct {
		RunsOn string `yaml:"runs-on"`
		Steps  []struct {
			Name, Uses, Run, If string
			With, Env           map[string]any
		}
	}
	gitLabFile struct {
		Stages  []string
		Default struct {
			Image        string
			BeforeScript []string `yaml:"before_script"`
		}

		Conformance, Report gitLabJob
	}
	gitLabJob struct {
		Stage     string
		When      string
		Parallel  int
		Script    []string
		Artifacts struct {
			When    string
			Paths   []string
			Reports map[string]string
		}
	}
	prowConfig struct {
		Periodics []struct {
			Name             string            `json:"name"`
			Interval         string            `json:"interval"`
			Decorate         bool              `json:"decorate"`
			DecorationConfig map[string]string `json:"decoration_config"`
			ExtraRefs        []struct {
				Org     string `json:"org"`
				Repo    string `json:"repo"`
				BaseRef string `json:"base_ref"`
			} `json:"extra_refs"`
			Annotations map[string]string `json:"annotations"`
			Spec        corev1.PodSpec    `json:"spec"`
		} `json:"periodics"`
	}
)

func TestGitHubActions(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	var workflow gitHubWorkflow
	decode(t, "github-actions.yaml", &workflow)
	m := newServerMachine(t, "a")
	for _, step := range workflow.Jobs["conformance"].Steps {
		if step.Uses == "gatehouse-dev/gatehouse/hack/ci/action@"+release {
			if status, out := m.runAction(t, nil); status != 0 {
				t.Fatalf("the action: exit status %d\n%s", status, out)
			}
		}
		if step.Run != "" {
			m.must(t, withGitHubPath+step.Run)
		}
		if path, isReader := step.With["report_paths"].(string); isReader {
			read(t, filepath.Join(m.dir, path))
		}
	}
	m.checkWhole(t, "out/report.json", 2, 0)
	m.checkRun(t, "out/report.json")
	if got, want := m.calls(t), "--junit-flavor github"; !strings.Contains(got, want) {
		t.Errorf("the suite got the arguments %s, want %s among them", got, want)
	}
}

func TestGitLabCI(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	var file gitLabFile
	decode(t, "gitlab-ci.yaml", &file)
	for _, job := range []gitLabJob{file.Conformance, file.Report} {
		if !slices.Contains(file.Stages, job.Stage) {
			t.Errorf("unknown stage %s", job.Stage)
		}
	}
	m := newServerMachine(t, "a", "b", "wrong")
	script := func(job gitLabJob) string {
		return strings.Join(slices.Concat(file.Default.BeforeScript, job.Script), "\n")
	}
	for i := range file.Conformance.Parallel {
		status, out := m.run(t, script(file.Conformance),
			fmt.Sprintf("CI_NODE_INDEX=%d", i+1), fmt.Sprintf("CI_NODE_TOTAL=%d", file.Conformance.Parallel))
		if want := map[int]int{2: 1}[i]; status != want {
			t.Errorf("shard %d: exit status %d, want %d\n%s", i+1, status, want, out)
		}
		m.checkRun(t, fmt.Sprintf("out/shards/%d/report.json", i+1))
	}
	if status, out := m.run(t, script(file.Report)); status != 1 {
		t.Errorf("gatehouse report: exit status %d, want 1\n%s", status, out)
	}
	m.checkWhole(t, "out/report.json", 4, 1)
	link := regexp.MustCompile(`\[\[ATTACHMENT\|(.*)\]\]`).FindSubmatch(
		read(t, filepath.Join(m.dir, file.Report.Artifacts.Reports["junit"])))
	if link == nil {
		t.Fatal("junit.xml has no link to a failed case")
	}
	if text := read(t, filepath.Join(m.dir, string(link[1]))); !bytes.Contains(text, []byte("objects/read/wrong")) {
		t.Errorf("junit.xml links to %s, which contains %s", link[1], text)
	}
}

func TestJenkins(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	pipeline := string(read(t, "Jenkinsfile"))
	if strings.Count(pipeline, "{") != strings.Count(pipeline, "}") {
		t.Error("Jenkinsfile: the braces do not match")
	}
	m := newServerMachine(t, "a")
	parts := regexp.MustCompile(`(?s)\bsh '''(.*?)'''|\bsh '([^'\n]+)'`).FindAllStringSubmatch(pipeline, -1)
	if len(parts) != 2 {
		t.Fatalf("the Jenkinsfile has %d shell parts, want 2", len(parts))
	}
	for _, part := range parts {
		m.must(t, part[1]+part[2])
	}
	m.checkWhole(t, "out/report.json", 2, 0)
	m.checkRun(t, "out/report.json")
	for _, path := range regexp.MustCompile(`'(out/junit[^']*)'`).FindAllStringSubmatch(pipeline, -1) {
		read(t, filepath.Join(m.dir, path[1]))
	}
}

func TestProw(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs a sample with the built program")
	}
	t.Parallel()
	var config prowConfig
	if err := kyaml.UnmarshalStrict(read(t, "prow.yaml"), &config); err != nil {
		t.Fatal(err)
	}
	for _, job := range config.Periodics {
		c := job.Spec.Containers[0]
		if !job.Decorate || len(job.ExtraRefs) != 1 || !slices.Equal(c.Command, []string{"bash", "-ec"}) {
			t.Errorf("%s: %+v", job.Name, job)
		}
		m := newServerMachine(t, "a")
		m.must(t, `mkdir "$ARTIFACTS"`+"\n"+c.Args[0], "ARTIFACTS="+filepath.Join(m.dir, "artifacts"))
		m.checkWhole(t, "artifacts/report.json", 2, 0)
		m.checkRun(t, "artifacts/report.json")
		if junit := read(t, filepath.Join(m.dir, "artifacts", "junit.xml")); !bytes.Contains(junit,
			[]byte(`name="duration-seconds"`)) {
			t.Errorf("junit.xml has no duration-seconds for TestGrid: %s", junit)
		}
	}
}

// TestRelease checks that all samples and their pages name the newest release in the changelog. An
// older one could reject the baselines and the tables that the pages describe.
func TestRelease(t *testing.T) {
	newest := regexp.MustCompile(`(?m)^## v.*`).Find(read(t, "../../../docs/changelog.md"))
	if string(newest) != "## "+release {
		t.Errorf("the newest release in the changelog is %q, but the samples use %s", newest, release)
	}
	version := regexp.MustCompile(`\bv\d+\.\d+\.\d+`)
	for _, pattern := range []string{"../*/*.yaml", "../../../docs/ci.md", "Containerfile", "Jenkinsfile"} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, name := range names {
			got := slices.Compact(version.FindAllString(string(read(t, name)), -1))
			if !slices.Equal(got, []string{release}) {
				t.Errorf("%s names the versions %q, want only %s", name, got, release)
			}
		}
	}
}

// TestSARIFUpload checks that the sample for webhooks works in a private repository. There,
// upload-sarif reads its own workflow run, and a job has only the permissions that it lists.
func TestSARIFUpload(t *testing.T) {
	var workflow struct{ Permissions map[string]string }
	if err := kyaml.Unmarshal(read(t, "../webhook/github-actions.yaml"), &workflow); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"actions": "read", "contents": "read", "security-events": "write"}
	if !maps.Equal(workflow.Permissions, want) {
		t.Errorf("got the permissions %v, want %v", workflow.Permissions, want)
	}
}
