package deploy

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// TestVolumesAreUpdated checks that new content replaces the link ..data, for which some servers wait.
func TestVolumesAreUpdated(t *testing.T) {
	var content atomic.Value
	content.Store("first")
	files := func(context.Context) pod.Files { return pod.Files{"a/b": []byte(content.Load().(string))} }
	root, g := t.TempDir(), gomega.NewWithT(t)
	stop, err := mountVolumes(t.Context(), []pod.Mount{
		{Path: "/all", Files: files}, {Path: "/one/file", SubPath: "a/b", Files: files}, {Path: "/empty"},
	}, (&localHost{root: root}).writeVolume)
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer stop()
	old, _ := os.Readlink(filepath.Join(root, "all", "..data"))
	content.Store("second")
	g.Eventually(os.ReadFile, time.Minute).WithArguments(filepath.Join(root, "all/a/b")).
		Should(gomega.BeEquivalentTo("second"))
	g.Eventually(filepath.Join(root, "all", old), time.Minute).ShouldNot(gomega.BeADirectory())
	g.Expect(os.ReadFile(filepath.Join(root, "one/file"))).To(gomega.BeEquivalentTo("first"))
}

func TestFilesStayInTheirVolume(t *testing.T) {
	if err := (wire.Volume{Path: t.TempDir(), Files: pod.Files{"../../a": nil}}).Write(); err == nil {
		t.Error("got no error")
	}
}
