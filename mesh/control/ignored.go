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
}
