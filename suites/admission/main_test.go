package admission

import (
	"fmt"
	"os"
	"testing"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

var flags = NewFlags(pflag.NewFlagSet("conformance", pflag.ContinueOnError))

func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard()) // its messages are for operators of a cluster
	status, err := flags.main(os.Args[1:], m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", output.Escape(err.Error()))
		status = 2
	}
	os.Exit(status)
}
