package reports

import (
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// This file counts the cases and the behaviors of a conformance run.

// Counts are the numbers of the selected cases and their behaviors in a report or in one of its
// areas.
type Counts struct {
	// CaseCounts count the cases by outcome.
	CaseCounts CaseCounts `json:"caseCounts"`
	// BehaviorCounts count the behaviors by verdict.
	BehaviorCounts BehaviorCounts `json:"behaviorCounts"`
}

// CaseCounts count cases by outcome.
type CaseCounts struct {
	// Pass counts the cases that passed.
	Pass int `json:"pass"`
	// Fail counts the cases that failed.
	Fail int `json:"fail"`
	// KnownFault counts the cases that failed because of a known fault.
	KnownFault int `json:"knownFault"`
	// Optional counts the optional cases that failed.
	Optional int `json:"optional"`
	// NotRun counts the cases that were not run.
	NotRun int `json:"notRun"`
	// Error counts the cases that ended in an error.
	Error int `json:"error"`
}

// Executed returns the number of cases that ran to a conclusive result: see Outcome.IsExecuted.
func (c CaseCounts) Executed() int { return c.Pass + c.Fail + c.KnownFault + c.Optional }

// All returns the number of cases.
func (c CaseCounts) All() int { return c.Executed() + c.NotRun + c.Error }

// Add counts a case with the given outcome.
func (c *CaseCounts) Add(o Outcome) {
	switch o {
	case Pass:
		c.Pass++
	case Fail:
		c.Fail++
	case KnownFault:
		c.KnownFault++
	case Optional:
		c.Optional++
	case NotRun:
		c.NotRun++
	case Error:
		c.Error++
	}
}

// BehaviorCounts count behaviors by verdict.
type BehaviorCounts struct {
	// Passed counts the behaviors that passed.
	Passed int `json:"passed"`
	// Failed counts the behaviors that failed.
	Failed int `json:"failed"`
	// KnownFault counts the behaviors that a known fault breaks.
	KnownFault int `json:"knownFault"`
	// Optional counts the optional behaviors that the server does not have.
	Optional int `json:"optional"`
	// NotChecked counts the behaviors whose cases did not run or were inconclusive.
	NotChecked int `json:"notChecked"`
	// NotApplicable counts the behaviors that the target is not expected to have.
	NotApplicable int `json:"notApplicable"`
}

// Applicable returns the number of behaviors that the target is expected to have.
func (c BehaviorCounts) Applicable() int {
	return c.Passed + c.Failed + c.KnownFault + c.Optional + c.NotChecked
}

// All returns the number of behaviors.
func (c BehaviorCounts) All() int { return c.Applicable() + c.NotApplicable }

func (c *BehaviorCounts) add(v BehaviorVerdict) {
	switch v {
	case Passed:
		c.Passed++
	case Failed:
		c.Failed++
	case HasKnownFault:
		c.KnownFault++
	case IsOptional:
		c.Optional++
	case NotChecked:
		c.NotChecked++
	case NotApplicable:
		c.NotApplicable++
	}
}

// LevelCounts count the behaviors of one kind and level.
type LevelCounts struct {
	// Kind says whether the behaviors are documented or observed.
	Kind model.Kind `json:"kind"`
	// Level says whether servers must, should or may have the behaviors.
	Level model.Level `json:"level"`
	BehaviorCounts
}

// levelsOf returns a row for every kind and level, even if it is empty, so that all reports have
// the same rows.
func levelsOf(behaviors []Behavior) []LevelCounts {
	var rows []LevelCounts
	for _, kind := range []model.Kind{model.Documented, model.Observed} {
		for _, level := range []model.Level{model.Must, model.Should, model.May} {
			row := LevelCounts{Kind: kind, Level: level}
			for _, b := range behaviors {
				if b.Kind == kind && b.Level == level {
					row.add(b.Verdict)
				}
			}
			rows = append(rows, row)
		}
	}
	return rows
}
