package finding

import (
	"fmt"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
)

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

// RockstorForgets means that Rockstor drops a share once it is read-only.
type RockstorForgets struct{ Name string }

func (f RockstorForgets) explain(string) hint.Hint {
	return hint.Say("Rockstor forgets %s once it is read-only, with its exports and Rock-on volumes, because it was made from a snapshot. "+
		"Add them again wherever the share is in use next", f.Name)
}

// RockstorExport means that an export goes with a share.
type RockstorExport struct {
	Name   string
	Export rockstor.Export
}

func (f RockstorExport) explain(string) hint.Hint {
	e := f.Export
	return hint.Say("%s", shell.Plain(fmt.Sprintf("the %s export of %s is %s %s", e.Protocol, f.Name, e.Name, strings.Join(e.Settings, "; "))))
}

// RockstorExportsUnread means that some exports of a share may be unknown.
type RockstorExportsUnread struct {
	Name    string
	Problem phrase.Text
}

func (f RockstorExportsUnread) explain(string) hint.Hint {
	return hint.Say("not all exports of %s can be listed: %s", f.Name, shell.Plain(f.Problem.String()))
}
