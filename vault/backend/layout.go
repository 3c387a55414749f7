package backend

// TopEntries returns the names that btrmesh creates at the top of a vault's directory.
func TopEntries() []string {
	return []string{string(Config), string(Key), string(Lock), string(Snapshot), string(Index), string(Pack), ReserveName, LabelName}
}
