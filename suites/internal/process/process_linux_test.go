package process_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// TestMain is also the program that TestKilledParent kills.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "parent" {
		os.Exit(m.Run())
	}
	gomega.RegisterFailHandler(func(message string, _ ...int) { panic(message) })
	group, pids := startFamily(gomega.Default)
	path, err := group.Wrap("/bin/sh")
	gomega.Expect(err).To(gomega.Succeed())
	wrapped := exec.Command(path, "-c", "echo; exec env -i sleep 600")
	wrapped.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	started, _ := wrapped.StdoutPipe()
	gomega.Expect(wrapped.Start()).To(gomega.Succeed())
	_, _ = started.Read(make([]byte, 1))
	fmt.Println(group.Dir, strings.Join(pids, " "), wrapped.Process.Pid)
	time.Sleep(10 * time.Minute)
}

// startFamily starts a process that ignores SIGTERM, with a child that has no environment and a
// daemon in a session of its own. It returns their ids.
func startFamily(g gomega.Gomega) (*process.Group, []string) {
	group, err := process.NewGroup("test")
	g.Expect(err).To(gomega.Succeed())
	p, err := group.Start(exec.Command("sh", "-c", `trap '' TERM; echo $$
env -i /bin/sh -c 'echo $$; exec sleep 600' &
(setsid sh -c 'echo $$; exec sleep 600' &)
wait`))
	g.Expect(err).To(gomega.Succeed())
	g.Eventually(func() []string { return strings.Fields(p.Output()) }, time.Minute).Should(gomega.HaveLen(3))
	g.Expect(p.Stop(time.Millisecond)).To(gomega.BeFalse())
	return group, strings.Fields(p.Output())
}

// running returns the processes that still run.
func running(pids []string) []string {
	var found []string
	for _, pid := range pids {
		if stat, err := os.ReadFile("/proc/" + pid + "/stat"); err == nil && !strings.Contains(string(stat), ") Z ") {
			found = append(found, pid)
		}
	}
	return found
}

func TestClose(t *testing.T) {
	g := gomega.NewWithT(t)
	group, pids := startFamily(g)
	other, otherPIDs := startFamily(g)
	defer other.Close()
	// The id of a wrapped program that has ended now belongs to another process.
	leader, err := strconv.Atoi(otherPIDs[0])
	g.Expect(err).To(gomega.Succeed())
	reused, err := syscall.Getpgid(leader)
	g.Expect(err).To(gomega.Succeed())
	g.Expect(os.WriteFile(filepath.Join(group.Dir, "old.pid"), []byte(strconv.Itoa(reused)), 0o600)).To(gomega.Succeed())

	g.Expect(group.Close()).To(gomega.Succeed())
	g.Eventually(running, time.Minute).WithArguments(pids).Should(gomega.BeEmpty())
	g.Expect(group.Dir).NotTo(gomega.BeADirectory())
	g.Expect(running(otherPIDs)).To(gomega.Equal(otherPIDs))
}

func TestKilledParent(t *testing.T) {
	g := gomega.NewWithT(t)
	parent := exec.CommandContext(t.Context(), os.Args[0], "parent")
	parent.Stderr = os.Stderr
	output, err := parent.StdoutPipe()
	g.Expect(err).To(gomega.Succeed())
	g.Expect(parent.Start()).To(gomega.Succeed())
	line, err := bufio.NewReader(output).ReadString('\n')
	g.Expect(err).To(gomega.Succeed())
	dir, pids := strings.Fields(line)[0], strings.Fields(line)[1:]
	g.Expect(running(pids)).To(gomega.HaveLen(4))

	g.Expect(parent.Process.Kill()).To(gomega.Succeed())
	_ = parent.Wait()
	g.Eventually(running, time.Minute).WithArguments(pids).Should(gomega.BeEmpty())
	g.Eventually(dir, time.Minute).ShouldNot(gomega.BeADirectory())
}

// TestTerminate checks that a program gets SIGTERM although its wrapper does not pass it on.
func TestTerminate(t *testing.T) {
	g := gomega.NewWithT(t)
	group, err := process.NewGroup("test")
	g.Expect(err).To(gomega.Succeed())
	defer group.Close()
	p, err := group.Start(exec.Command("sh", "-c",
		`sh -c 'trap "echo graceful; exit" TERM; echo ready; sleep 600 & wait' & wait`))
	g.Expect(err).To(gomega.Succeed())
	g.Eventually(p.Output, time.Minute).Should(gomega.Equal("ready\n"))
	g.Expect(p.Exit()).To(gomega.Succeed())

	g.Expect(p.Stop(time.Minute)).To(gomega.BeTrue())
	g.Eventually(p.Output, time.Minute).Should(gomega.Equal("ready\ngraceful\n"))
	g.Expect(p.Exit()).To(gomega.MatchError("signal: terminated"))
}

// TestCloseStoppedGroup checks that Close returns although the group is stopped, as it is when a
// member reads from the terminal.
func TestCloseStoppedGroup(t *testing.T) {
	g := gomega.NewWithT(t)
	group, pids := startFamily(g)
	member, err := strconv.Atoi(pids[0])
	g.Expect(err).To(gomega.Succeed())
	id, err := syscall.Getpgid(member)
	g.Expect(err).To(gomega.Succeed())
	g.Expect(syscall.Kill(-id, syscall.SIGSTOP)).To(gomega.Succeed())
	closed := make(chan error, 1)
	go func() { closed <- group.Close() }()
	g.Eventually(closed, time.Minute).Should(gomega.Receive(gomega.Succeed()))
}
