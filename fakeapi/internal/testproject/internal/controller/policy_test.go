package controller

import (
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

// Each case of the project's policy is a spec. The cases run on an API server of their own.
var _ = policy.Specs(policy.Options{Paths: []string{filepath.Join("..", "..", "config", "policy")}, CoverageMin: 100})
