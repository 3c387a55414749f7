// Package samba generates the configuration that shows snapshots as Previous Versions in Windows. The
// view is a bind mount of the directory that holds them, so it follows them as they come and go.
package samba

import (
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/coreos/go-systemd/v22/unit"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// viewRoot contains the mount points.
const viewRoot = "/srv/btrmesh"

// shadowCopy replaces the server's list of VFS modules. The script of say.SambaScript adds them again.
const shadowCopy = `	vfs objects = shadow_copy2
	shadow:format = %Y%m%dT%H%M%SZ
	shadow:localtime = no
`

// ForShare returns the view of the source snapshots of a share in the pool at poolPath.
func ForShare(poolPath string, share btrfs.Share) (control.SambaView, error) {
	dir := path.Join(poolPath, btrfs.Snapshot{ShareUUID: share.UUID}.Path())
	inner, setup := gates(path.Join(viewRoot, "share-"+share.UUID.String()), share.Path)
	view := inner + "/versions"
	if share.Path == "" || strings.ContainsAny(share.Path, `%"\`) {
		return control.SambaView{}, problem.Usage(
			"Samba cannot use the path %q. Mount the share at a path without %%, quotes or backslashes.", share.Path)
	}
	return control.SambaView{
		// The marker keeps the directory from being removed with its last snapshot.
		Setup:   append(setup, shell.Command("chmod 755 %[1]s && touch %[1]s/.view", dir)),
		Units:   []control.MountUnit{bindMount(poolPath, dir, ".view", view)},
		Section: sectionName(share.Name),
		Config:  fmt.Sprintf("[%s]\n\tpath = %s\n%s\tshadow:snapdir = %s\n", sectionName(share.Name), share.Path, shadowCopy, view),
	}, checkPrintable(dir + share.Path)
}

// ForReplica returns the view of the replica in dir, in the pool at poolPath. It has two mounts, because
// Samba returns the newest content for every version if the share's path lies inside shadow:snapdir.
func ForReplica(poolPath, name, dir string) (control.SambaView, error) {
	view, setup := gates(fmt.Sprintf("%s/replica-%08x", viewRoot, crc32.ChecksumIEEE([]byte(dir))), poolPath)
	if share, _, _ := strings.Cut(name, "@"); strings.Contains(share, "/") { // only its source knows who may enter its parents
		view += "/users"
		setup = append(setup, shell.Command("(umask 077 && mkdir -p %s)", view),
			shell.Command("echo '# Only root can enter this view. To admit a user: setfacl -m user:NAME:x' %s", view))
	}
	return control.SambaView{
		Setup: append(setup, shell.Command("chmod 755 %[1]s && chmod 711 %[1]s/*Z", dir)),
		Units: []control.MountUnit{
			bindMount(poolPath, dir, "latest", view+"/current"),
			bindMount(poolPath, dir, "latest", view+"/versions"),
		},
		Section: sectionName(name),
		Config: fmt.Sprintf("[%s]\n\tpath = %s/current/latest\n\tread only = yes\n%s"+
			"\tshadow:snapdir = %[2]s/versions\n\tshadow:snapsharepath = data\n",
			sectionName(name), view, shadowCopy),
	}, checkPrintable(dir)
}

func checkPrintable(paths string) error {
	if strings.ContainsFunc(paths, unicode.IsControl) || strings.Contains(paths, `\`) {
		return problem.Usage("the path has a backslash or control character, which the configuration files cannot express.")
	}
	return nil
}

// sectionName replaces the characters that are not safe in the name of a Samba share.
func sectionName(name string) string {
	if slices.Contains([]string{"global", "homes", "printers"}, strings.ToLower(name)) { // special sections
		return name + "-share"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' {
			return r
		}
		return '-'
	}, name)
}

// bindMount returns a mount unit for the directory what, which contains the entry marker.
//
// A pool that is not in fstab may be mounted at any time. The unit is therefore also started by that
// mount, and does nothing before it: systemd would create the missing directory and bind that.
func bindMount(poolPath, what, marker, where string) control.MountUnit {
	return control.MountUnit{Name: mountUnitName(where), Text: fmt.Sprintf(`[Unit]
Description=Read-only view of btrmesh snapshots
ConditionPathExists=%[1]s/%[2]s

[Mount]
What=%[1]s
Where=%[3]s
Type=none
Options=bind,ro,nosuid,nodev,noexec,nofail

[Install]
WantedBy=multi-user.target %[4]s
`, strings.ReplaceAll(what, "%", "%%"), marker, where, mountUnitName(poolPath))}
}

func mountUnitName(mountPoint string) string { return unit.UnitNamePathEscape(mountPoint) + ".mount" }
