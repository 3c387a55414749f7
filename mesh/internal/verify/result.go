package verify

// Result is the outcome of a verification.
type Result struct {
	Unmodified int64              // snapshots that are as they were received
	Modified   []ModifiedSnapshot // older snapshots that are not
	Compared   string             // the snapshot whose contents match the source, if any
	ReadBytes  int64              // from that snapshot
	Repair     Repair
}

// ModifiedSnapshot is a snapshot that changed after it was received.
type ModifiedSnapshot struct{ Name, Path, Problem string }

// Repair counts the data that was replaced with the source's.
type Repair struct {
	Files        int64
	FetchedBytes int64
}
