package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// timesFile is the part of report.json that holds the durations of the cases.
type timesFile struct {
	SchemaVersion int        `json:"schemaVersion"`
	Cases         []timeOfID `json:"cases"`
}

type timeOfID struct {
	ID string `json:"id"`
	// Duration is in nanoseconds. It is 0 if the case was not run.
	Duration time.Duration `json:"duration"`
}

// WriteTimes writes the durations of the cases. The file is much smaller than report.json. Keep it
// to distribute the cases of later runs evenly over shards.
func WriteTimes(w io.Writer, r Report) error {
	file := timesFile{SchemaVersion: SchemaVersion, Cases: []timeOfID{}}
	for _, result := range r.Cases {
		if result.Outcome != NotRun && result.Duration > 0 {
			file.Cases = append(file.Cases, timeOfID{result.ID, result.Duration})
		}
	}
	data, err := json.MarshalIndent(file, "", " ")
	if err != nil {
		return fmt.Errorf("encode the times: %w", err)
	}
	_, err = w.Write(append(data, '\n'))
	return err
}

// ReadTimes reads the durations of cases by id, from a report.json or from a file that WriteTimes
// wrote. All errors begin with name, such as the name of the file.
func ReadTimes(name string, data []byte) (map[string]time.Duration, error) {
	var file timesFile
	err := locate(data, json.Unmarshal(data, &file))
	switch {
	case err != nil:
	case file.SchemaVersion == 0:
		err = errors.New("not a Gatehouse report or times file: schemaVersion is missing")
	case file.SchemaVersion != SchemaVersion:
		err = fmt.Errorf("schemaVersion %d is not supported: this version of Gatehouse reads %d", file.SchemaVersion,
			SchemaVersion)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	times := make(map[string]time.Duration, len(file.Cases))
	for i, r := range file.Cases {
		if r.Duration < 0 {
			return nil, fmt.Errorf("%s: cases[%d].duration: %d is negative", name, i, r.Duration)
		}
		if r.Duration > 0 {
			times[r.ID] = r.Duration
		}
	}
	return times, nil
}
