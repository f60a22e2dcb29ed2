package admission

import (
	"fmt"
	"os"
	"testing"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

var flags = NewFlags(pflag.NewFlagSet("conformance", pflag.ContinueOnError))

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard())                            // its messages are for operators of a cluster
	utilruntime.ErrorHandlers = utilruntime.ErrorHandlers[:1] // the second one sleeps for decades in a bubble
	status, err := flags.main(os.Args[1:], m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", output.Escape(err.Error()))
		status = 2
	}
	os.Exit(status)
}
