package reports

import "slices"

// Section has facts about the subject of a run. They change no verdict.
type Section struct {
	// Title says what the facts are about.
	Title string `json:"title"`
	// Description says how far they hold.
	Description string `json:"description,omitempty"`
	// Prominent says that a terminal shows the section even without --all.
	Prominent bool `json:"prominent,omitempty"`
	// Topics are its parts.
	Topics []Topic `json:"topics"`
}

// Topic has the facts about one thing, such as a webhook.
type Topic struct {
	// Title names the thing.
	Title string `json:"title"`
	// Facts have distinct names.
	Facts []Fact `json:"facts,omitempty"`
}

// Fact answers one question about a topic.
type Fact struct {
	// Name is a word or two, such as "while down".
	Name string `json:"name"`
	// Lines are the answer. Each can be wrapped.
	Lines []string `json:"lines"`
}

// Add adds a fact with the lines that are not empty, if there are any.
func (t *Topic) Add(name string, lines ...string) {
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line == "" })
	if len(lines) > 0 {
		t.Facts = append(t.Facts, Fact{Name: name, Lines: lines})
	}
}
