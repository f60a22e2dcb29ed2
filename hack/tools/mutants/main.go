// Command mutants finds out what the conformance cases do not check. It makes many small changes,
// called mutants, to the Go code of fakeapi's admission chain, and runs the cases on each. A mutant
// is killed when a case fails. If all cases pass, the Go tests of the changed code run too, because
// some effects are not visible to API clients, such as the texts of gatehouse serve --explain. A
// mutant that survives both has no effect, or a case is missing.
//
//	make mutants SAMPLE=100 SEED=1
//
// All mutants are in one build of gatehouse, in which an environment variable selects one of them.
// mutate.go makes the mutants, build.go builds them, cases.go runs the cases, and tests.go the tests.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
)

func main() {
	root := flag.String("root", ".", "the repository's root `DIR`")
	dir := flag.String("dir", "fakeapi/internal/admission", "change the Go code below this `DIR` of the repository")
	focus := flag.String("focus", "", "try only mutants whose description, such as match/match.go:12: removed, matches this `REGEXP`")
	sample := flag.Int("sample", 100, "how many mutants to try")
	seed := flag.Uint64("seed", 1, "selects the mutants: the same seed and code give the same ones")
	jobs := flag.Int("jobs", runtime.NumCPU(), "how many mutants to run at once")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *root, *dir, *focus, *sample, *seed, *jobs); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, root, dir, focus string, sample int, seed uint64, jobs int) error {
	matches, err := regexp.Compile(focus)
	if err != nil {
		return fmt.Errorf("-focus: %w", err)
	}
	if root, err = filepath.Abs(root); err != nil {
		return err
	}
	all, err := mutateDir(root, dir)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(m mutant) bool { return !matches.MatchString(m.String()) })
	temp, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	binary := filepath.Join(temp, "gatehouse")
	mutants, overlay, err := build(ctx, root, "./cmd/gatehouse", binary, choose(all, sample, seed))
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "built %d of %d possible mutants\n", len(mutants), len(all))
	tests, err := buildTests(ctx, root, dir, overlay, temp)
	if err != nil {
		return err
	}
	areas, err := runAreas(ctx, root, binary, jobs)
	if err != nil {
		return err
	}

	outcomes := make([]outcome, len(mutants))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for i, m := range mutants {
		group.Go(func() (err error) {
			outcomes[i], err = runMutant(ctx, binary, m, areas)
			if outcomes[i] == survived {
				if failed, testErr := anyFails(ctx, tests, m); failed || testErr != nil {
					outcomes[i], err = onlyTests, testErr
				}
			}
			fmt.Fprintf(os.Stderr, "%s: %s\n", outcomes[i], m)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Println("\nMutants that no case failed on:")
	count := map[outcome]int{}
	for i, m := range mutants {
		count[outcomes[i]]++
		if outcomes[i] != killed {
			fmt.Printf("%s: %s\n", outcomes[i], m)
		}
	}
	fmt.Printf("%d killed (%d by tests only), %d survived, %d not reached, %d timed out\n",
		count[killed]+count[onlyTests], count[onlyTests], count[survived], count[notReached], count[timedOut])
	return nil
}

// choose returns n mutants chosen by the seed, in their original order.
func choose(mutants []mutant, n int, seed uint64) []mutant {
	indexes := rand.New(rand.NewPCG(seed, 0)).Perm(len(mutants))
	indexes = indexes[:min(n, len(indexes))]
	slices.Sort(indexes)
	chosen := make([]mutant, len(indexes))
	for i, index := range indexes {
		chosen[i] = mutants[index]
	}
	return chosen
}
