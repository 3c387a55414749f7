package finding

import "btrmesh/internal/hint"

// RockstorSeesSnapshot means that Rockstor takes a new subvolume for a snapshot.
type RockstorSeesSnapshot struct{ Name string }

func (f RockstorSeesSnapshot) explain(string) hint.Hint {
	return hint.Say("Rockstor may list %s as a snapshot. It is live data, so do not delete it there", f.Name)
}

// RockstorNeedsName means that a share gets another name.
type RockstorNeedsName struct{ Original, Name string }

func (f RockstorNeedsName) explain(string) hint.Hint {
	return hint.Say("%q is called %s here, because Rockstor cannot read that name or already uses it", f.Original, f.Name)
}
