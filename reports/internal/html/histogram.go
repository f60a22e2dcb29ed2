package html

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// histogram shows how long cases took. Each bucket is twice as wide as the one before.
type histogram struct {
	// Label describes the picture in words.
	Label string
	// Width and Height are the size of the picture in pixels.
	Width, Height int
	Bars          []histogramBar
}

type histogramBar struct {
	X, Y, Width, Height float64
	// Range describes the bucket, such as 8ms to 16ms. Count says how many cases it contains.
	Range, Count string
	// Tick is the label below the bar. Most bars have none.
	Tick string
}

const (
	histogramHeight = 96
	barWidth        = 22
	barGap          = 4
)

// newHistogram returns the histogram of the cases that ran, or nil if none did.
func newHistogram(results []reports.Case) *histogram {
	var times []time.Duration
	for _, r := range results {
		if r.Duration > 0 {
			times = append(times, r.Duration)
		}
	}
	if len(times) == 0 {
		return nil
	}
	slices.Sort(times)
	first, last := bucket(times[0]), bucket(times[len(times)-1])
	counts := make([]int, last-first+1)
	for _, d := range times {
		counts[bucket(d)-first]++
	}
	h := &histogram{
		Label: fmt.Sprintf("Durations of %s: half took up to %s, 95%% up to %s, 99%% up to %s, the slowest %s",
			reports.Count(len(times), "case"),
			took(quantile(times, 0.5)), took(quantile(times, 0.95)), took(quantile(times, 0.99)),
			took(times[len(times)-1])),
		Width: len(counts) * (barWidth + barGap), Height: histogramHeight,
	}
	most := slices.Max(counts)
	for i, n := range counts {
		height := float64(n) / float64(most) * (histogramHeight - 20)
		if n > 0 {
			height = max(height, 1)
		}
		bar := histogramBar{
			X: float64(i * (barWidth + barGap)), Y: histogramHeight - 14 - height, Width: barWidth, Height: height,
			Range: fmt.Sprintf("%s to %s", took(bucketStart(first+i)), took(bucketStart(first+i+1))),
			Count: reports.Count(n, "case"),
		}
		if i%3 == 0 {
			bar.Tick = took(bucketStart(first + i))
		}
		h.Bars = append(h.Bars, bar)
	}
	return h
}

// bucket returns the number of the bucket that contains a duration. Bucket n starts at 2^n ms.
func bucket(d time.Duration) int {
	return int(math.Floor(math.Log2(float64(d) / float64(time.Millisecond))))
}

func bucketStart(n int) time.Duration {
	return time.Duration(math.Pow(2, float64(n)) * float64(time.Millisecond))
}

// quantile returns the smallest of the sorted durations that is at least as long as the given
// fraction of them.
func quantile(sorted []time.Duration, part float64) time.Duration {
	return sorted[max(int(math.Ceil(part*float64(len(sorted))))-1, 0)]
}
