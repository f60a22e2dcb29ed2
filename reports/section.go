package reports

// Section has facts about the subject of a run. They change no verdict.
type Section struct {
	// Title says what the facts are about.
	Title string `json:"title"`
	// Prominent says that a terminal shows the section even without --all.
	Prominent bool `json:"prominent,omitempty"`
	// Facts are about the subject as a whole.
	Facts Facts `json:"facts,omitempty"`
	// Tables are about its parts.
	Tables []Table `json:"tables,omitempty"`
}

// Table has the facts about things of one kind, such as webhooks.
type Table struct {
	// Title names the things.
	Title string `json:"title"`
	// Description says how to read the table, and what it does not show.
	Description string `json:"description,omitempty"`
	// Columns are the headings. The first column names a thing.
	Columns []string `json:"columns"`
	// Rows has an entry for each thing.
	Rows []Row `json:"rows"`
}

// Row has the facts about one thing.
type Row struct {
	// Cells has some lines for each column.
	Cells [][]string `json:"cells"`
	// Highlighted says that a reader should look at the row first.
	Highlighted bool `json:"highlighted,omitempty"`
	// Summary stands for the row in a terminal, which shows as many of its lines as fit into one. A
	// row without a summary is only counted there.
	Summary Fact `json:"summary,omitzero"`
	// Details are folded below the row.
	Details Facts `json:"details,omitempty"`
}

// Fact is a list with a name.
type Fact struct {
	// Name is a few words, such as "denied".
	Name string `json:"name"`
	// Lines are the items, the most important first. Each can be wrapped.
	Lines []string `json:"lines"`
}

// Facts have distinct names.
type Facts []Fact

// Add adds a fact, unless it has no lines.
func (f *Facts) Add(name string, lines ...string) {
	if len(lines) > 0 {
		*f = append(*f, Fact{Name: name, Lines: lines})
	}
}
