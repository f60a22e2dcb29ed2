package reports

// Section is an informational part of a report, such as a summary of what installing a webhook does
// to a cluster. It does not affect the verdict.
type Section struct {
	// Title is the heading of the section.
	Title string `json:"title"`
	// Prominent says that a terminal shows the section even without --all.
	Prominent bool `json:"prominent,omitempty"`
	// Facts are the general statements that are shown before the tables.
	Facts Facts `json:"facts,omitempty"`
	// Tables describe the parts of what was tested, such as its webhooks.
	Tables []Table `json:"tables,omitempty"`
}

// Table is a table in a section of a report. It describes things of one kind, such as webhooks.
type Table struct {
	// Title is the heading of the table.
	Title string `json:"title"`
	// Description says how to read the table, and what it does not show.
	Description string `json:"description,omitempty"`
	// Columns are the column headings. The first column holds the name of each row.
	Columns []string `json:"columns"`
	// Rows are the rows of the table.
	Rows []Row `json:"rows"`
}

// Row is a row of a table in a report. It describes one thing, such as a webhook.
type Row struct {
	// Cells holds one cell for each column. A cell is a list of lines.
	Cells [][]string `json:"cells"`
	// Highlighted says that a reader should look at the row first.
	Highlighted bool `json:"highlighted,omitempty"`
	// Summary is the short form of the row that a terminal shows without --all. Its lines are
	// joined and cut to fit on one line. A row without a summary is only counted there.
	Summary Fact `json:"summary,omitzero"`
	// Details are further facts, which HTML and Markdown show in a collapsed block.
	Details Facts `json:"details,omitempty"`
}

// Fact is a labeled list of statements in a section of a report.
type Fact struct {
	// Name is the label, such as "denied".
	Name string `json:"name"`
	// Lines are the statements, the most important first. Reports may wrap them.
	Lines []string `json:"lines"`
	// Minor says that a terminal shows the fact only with --all.
	Minor bool `json:"minor,omitempty"`
}

// Facts is a list of facts with distinct names.
type Facts []Fact

// Add adds a fact, unless it has no lines.
func (f *Facts) Add(name string, lines ...string) {
	if len(lines) > 0 {
		*f = append(*f, Fact{Name: name, Lines: lines})
	}
}
