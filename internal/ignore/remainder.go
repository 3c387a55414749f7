package ignore

// Remainder says whether a filter has left any file of a subvolume. It is stored as JSON.
type Remainder string

// The remainders.
const (
	SomeFiles  Remainder = ""            // also that of a copy without a filter
	NoFiles    Remainder = "no_files"    // the subvolume has none
	AllIgnored Remainder = "all_ignored" // it has files, and the filter leaves out each
)
