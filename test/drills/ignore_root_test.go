//go:build root

package drills

import (
	"maps"
	"path"
)

// ignoreFiles follows docs/schedules.md. The pattern matches a fifth of the good files, old and new, in every subvolume.
func (d *drill) ignoreFiles() {
	d.ignored = "file-*[37]"
	d.do(d.live, "policy", "edit", firstVault, "--ignore", d.ignored)
}

// expectedIn returns a share without the files that the owner has chosen to leave out of a place.
func (d *drill) expectedIn(p *place, share liveShare) liveShare {
	if p.kind != usbVault || d.ignored == "" {
		return share
	}
	share.files = maps.Clone(share.files)
	maps.DeleteFunc(share.files, func(name, _ string) bool { return d.isIgnored(name) })
	return share
}

func (d *drill) isIgnored(name string) bool {
	matches, err := path.Match(d.ignored, path.Base(name))
	d.must(err)
	return matches
}

// saveWanted saves a file that no place leaves out, and returns its name.
func (d *drill) saveWanted(s *subvolume) string {
	for {
		d.must(d.save(s))
		if name := s.files[len(s.files)-1]; !d.isIgnored(name) {
			return name
		}
	}
}
