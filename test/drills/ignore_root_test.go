//go:build root

package drills

import (
	"maps"
	"path"
	"slices"
)

// ignoreFiles follows docs/schedules.md. The pattern matches a fifth of the good files, old and new, in every subvolume.
func (d *drill) ignoreFiles() {
	d.ignored = "file-*[37]"
	d.do(d.live, "policy", "edit", firstVault, "--ignore", d.ignored)
}

// isRestoredBy reports whether a share is among the trees from a place. Those may lack the files that the owner has chosen to leave
// out there, and may have such files from earlier snapshots.
func (d *drill) isRestoredBy(p *place, share liveShare, restored []tree) bool {
	if p.kind != usbVault || d.ignored == "" {
		return share.isAmong(restored)
	}
	return slices.ContainsFunc(restored, func(t tree) bool {
		return maps.Equal(d.withoutIgnored(t, share.files), d.withoutIgnored(share.files, t))
	})
}

// withoutIgnored returns t without the ignored files that the other tree lacks.
func (d *drill) withoutIgnored(t, other tree) tree {
	t = maps.Clone(t)
	maps.DeleteFunc(t, func(name, _ string) bool {
		_, isInBoth := other[name]
		return !isInBoth && d.isIgnored(name)
	})
	return t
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
