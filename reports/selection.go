package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Selection says which cases a run was asked to run. The zero value selects all cases.
type Selection struct {
	// Focus is the regular expression of --focus.
	Focus string `json:"focus,omitempty"`
	// Skip is the regular expression of --skip.
	Skip string `json:"skip,omitempty"`
	// Labels is the Ginkgo label filter of --labels.
	Labels string `json:"labels,omitempty"`
	// Exclude holds the patterns of --exclude.
	Exclude string `json:"exclude,omitempty"`
	// Shard is the value of --shard, in the form I/N, where I starts at 1. After a merge of some of
	// the shards, it lists them, separated by commas.
	Shard string `json:"shard,omitempty"`
	// Ginkgo holds the filter flags that were passed to the ginkgo command, such as "--focus-file
	// a.yaml".
	Ginkgo string `json:"ginkgo,omitempty"`
	// OnlyCases means that no requests are generated, as with --inputs 0.
	OnlyCases bool `json:"onlyCases,omitempty"`
	// FewerInputs is the value of --inputs, if that is between 0 and its default.
	FewerInputs int `json:"fewerInputs,omitempty"`
	// Without lists the samples and the tests of gatehouse.yaml that --samples or --tests has replaced.
	// For conformance, it is kube-controller-manager if envtest lacks that.
	Without string `json:"without,omitempty"`
}

// Partial reports whether the selection excludes any cases.
func (s Selection) Partial() bool { return s != Selection{} }

// String returns the selection as command-line flags, or "" if it selects all cases.
func (s Selection) String() string {
	var flags []string
	for _, f := range []struct{ name, value string }{
		{"focus", s.Focus}, {"skip", s.Skip}, {"labels", s.Labels}, {"exclude", s.Exclude}, {"shard", s.Shard},
	} {
		if f.value != "" {
			flags = append(flags, "--"+f.name+" "+f.value)
		}
	}
	if s.Ginkgo != "" {
		flags = append(flags, "ginkgo "+s.Ginkgo)
	}
	if s.OnlyCases || s.FewerInputs > 0 {
		flags = append(flags, fmt.Sprint("--inputs ", s.FewerInputs))
	}
	if s.Without != "" {
		flags = append(flags, "without "+s.Without)
	}
	return strings.Join(flags, " ")
}

// Shard is one of several parts of a run.
type Shard struct {
	// Index is the shard's number, from 1.
	Index int
	// Count is the number of shards.
	Count int
}

// ParseShard parses a shard in the form I/N, such as 2/3.
func ParseShard(s string) (Shard, error) {
	index, count, ok := strings.Cut(s, "/")
	i, err1 := strconv.Atoi(index)
	n, err2 := strconv.Atoi(count)
	if !ok || err1 != nil || err2 != nil || i < 1 || i > n {
		return Shard{}, fmt.Errorf("shard %q: want I/N with I from 1 to N, such as 2/3", s)
	}
	return Shard{Index: i, Count: n}, nil
}

// String returns I/N.
func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Index, s.Count) }

// shards parses Selection.Shard.
func (s Selection) shards() ([]Shard, error) {
	var shards []Shard
	for part := range strings.SplitSeq(s.Shard, ",") {
		shard, err := ParseShard(part)
		if err != nil {
			return nil, err
		}
		shards = append(shards, shard)
	}
	return shards, nil
}

// missingShards says which shards the selection lacks. It returns "" for a run without shards.
func (s Selection) missingShards() string {
	shards, err := s.shards()
	if err != nil || len(shards) == shards[0].Count {
		return ""
	}
	var ranges []string
	first, count := 1, shards[0].Count
	for _, present := range append(shards, Shard{Index: count + 1}) { // they are sorted
		if last := present.Index - 1; last == first {
			ranges = append(ranges, fmt.Sprint(first))
		} else if last > first {
			ranges = append(ranges, fmt.Sprint(first, " to ", last))
		}
		first = present.Index + 1
	}
	return fmt.Sprintf("no report for %d of %d shards: %s", count-len(shards), count, strings.Join(ranges, ", "))
}

// joinShards returns the value of Selection.Shard for a merged report, or "" if the shards are
// complete. The shards must be distinct and have the same Count.
func joinShards(shards []Shard) string {
	if len(shards) > 0 && len(shards) == shards[0].Count {
		return ""
	}
	slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.Index, b.Index) })
	texts := make([]string, len(shards))
	for i, s := range shards {
		texts[i] = s.String()
	}
	return strings.Join(texts, ",")
}
