package manifest

import "github.com/gatehouse-dev/gatehouse/fixtures/model"

// Position is a place in a file.
type Position = model.Position
