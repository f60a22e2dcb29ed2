//go:build unix

package process_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

func TestListenWithLongTempDir(t *testing.T) {
	g := gomega.NewWithT(t)
	long := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	g.Expect(os.Mkdir(long, 0o700)).To(gomega.Succeed())
	t.Setenv("TMPDIR", long)
	group, err := process.NewGroup("test")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer group.Close()
	g.Expect(group.Dir).To(gomega.HavePrefix(long))

	listener, err := group.Listen("socket")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer listener.Close()
	connection, err := net.Dial("unix", listener.Addr().String())
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer connection.Close()

	dir := filepath.Dir(listener.Addr().String())
	g.Expect(os.Stat(dir)).To(gomega.HaveField("Mode()", os.ModeDir|0o700))
	g.Expect(group.Close()).To(gomega.Succeed())
	g.Expect(dir).NotTo(gomega.BeAnExistingFile())
}

func TestCloseRemovesReadOnlyDirectoriesAndFollowsNoLink(t *testing.T) {
	g := gomega.NewWithT(t)
	group, err := process.NewGroup("test")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	theirs, cache := filepath.Join(t.TempDir(), "theirs"), filepath.Join(group.Dir, "cache")
	g.Expect(os.Mkdir(theirs, 0o500)).To(gomega.Succeed())
	g.Expect(os.Mkdir(cache, 0o700)).To(gomega.Succeed())
	g.Expect(os.Symlink(theirs, filepath.Join(cache, "link"))).To(gomega.Succeed())
	g.Expect(os.Chmod(cache, 0o500)).To(gomega.Succeed())

	g.Expect(group.Close()).To(gomega.Succeed())
	g.Expect(group.Dir).NotTo(gomega.BeAnExistingFile())
	g.Expect(os.Stat(theirs)).To(gomega.HaveField("Mode()", os.ModeDir|0o500))
}
