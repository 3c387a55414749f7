package task

// Scope says how a task relates to the tasks of nested subvolumes. The values are stored and appear in JSON. The tasks of
// policies and relays have the zero value, because those maintain the tasks of parts themselves.
type Scope string

// The scopes.
const (
	// Alone tasks cover one subvolume.
	Alone Scope = ""
	// WithParts tasks bring a task for each part of their share, now and later.
	WithParts Scope = "with_parts"
	// AsPart tasks were brought by the task around them, and follow the owner's commands to it. A command to the task itself
	// turns it into one WithParts.
	AsPart Scope = "as_part"
)
