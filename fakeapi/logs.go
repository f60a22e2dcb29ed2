package fakeapi

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
)

// Some code of the API server logs through klog, which has one output for the whole process. In a test, this file
// drops those messages and prints all others. klog can be configured safely only before goroutines use it.
func init() {
	if !testing.Testing() {
		return
	}
	const allLevels = 100 // klog has checked the level
	others := textlogger.NewLogger(textlogger.NewConfig(textlogger.Verbosity(allLevels)))
	klog.SetLoggerWithOptions(logr.New(withoutServer{others.WithCallDepth(1).GetSink()}),
		klog.WriteKlogBuffer(func(line []byte) {
			if !isServerLogging() {
				_, _ = os.Stderr.Write(line)
			}
		}))
}

// withoutServer passes on the messages that are not from an API server.
type withoutServer struct{ logr.LogSink }

func (withoutServer) Init(logr.RuntimeInfo) {} // the other sink is ready

func (s withoutServer) Info(level int, message string, keysAndValues ...any) {
	if !isServerLogging() {
		s.LogSink.Info(level, message, keysAndValues...)
	}
}

func (s withoutServer) Error(err error, message string, keysAndValues ...any) {
	if !isServerLogging() {
		s.LogSink.Error(err, message, keysAndValues...)
	}
}

func (s withoutServer) WithCallDepth(depth int) logr.LogSink {
	return withoutServer{s.LogSink.(logr.CallDepthLogSink).WithCallDepth(depth)}
}

// isServerLogging reports whether the code that logs belongs to an API server. It looks past the libraries that
// clients use too.
func isServerLogging() bool {
	const own = "github.com/gatehouse-dev/gatehouse/fakeapi"
	shared := []string{"k8s.io/klog/", "github.com/go-logr/", "k8s.io/apimachinery/", "k8s.io/client-go/", own + "."}
	server := []string{"k8s.io/apiserver/", "k8s.io/apiextensions-apiserver/", "k8s.io/kubernetes/", own + "/internal/"}
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers[:])])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		frame, hasMore = frames.Next()
		isIn := func(prefix string) bool { return strings.HasPrefix(frame.Function, prefix) }
		if !slices.ContainsFunc(shared, isIn) {
			return slices.ContainsFunc(server, isIn)
		}
	}
	return false
}
