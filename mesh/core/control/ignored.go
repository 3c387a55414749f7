package control

// IgnoredFiles is the effect that the patterns of a task or policy have on the live shares.
type IgnoredFiles struct {
	Rules      []IgnoreRule `json:"rules"`
	Incomplete bool         `json:"incomplete,omitempty"` // not all files were counted, so the figures are minimums
}

// IgnoreRule counts the files that one pattern leaves out or, if it starts with "!", takes back.
type IgnoreRule struct {
	Pattern string `json:"pattern,omitempty"` // empty for tagged caches
	Files   int64  `json:"files"`
	Bytes   int64  `json:"bytes"`

	Shares []IgnoredInShare `json:"shares,omitempty"` // in which it matches anything
}

// IgnoredInShare is the part of an IgnoreRule in one share, with its nested subvolumes.
type IgnoredInShare struct {
	Pool  string `json:"pool"`
	Share string `json:"share"`
	Files int64  `json:"files"`
	Bytes int64  `json:"bytes"`

	// Folders has some of the folders that the rule matches, or in which it matches a file. They are relative to the share,
	// which is ".", and escaped as by EscapePath.
	Folders     []string `json:"folders"`
	MoreFolders int64    `json:"more_folders,omitempty"`
}
