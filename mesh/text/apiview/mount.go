package apiview

import (
	"path"
	"slices"

	"btrmesh/internal/shell"
	"btrmesh/mesh/facts/coverage"
)

// MountHint returns the command that makes the missing or wrong mount of f show its share.
func MountHint(f coverage.Finding) string {
	at := f.Mount.Path
	switch {
	case f.Kind == coverage.NotMounted: // Rockstor may mount it first
		return shell.Command("for clients to see it: sudo mountpoint -q %s || sudo mount --bind -o X-mount.mkdir %s %[1]s", at, f.Share.Path)
	case f.Kind == coverage.SavedUnmounted: // a mount would hide the files
		return shell.Command("sudo chattr -f -i %s; sudo mv -T --backup=numbered %[1]s %s && "+
			"sudo mount --bind -o X-mount.mkdir %s %[1]s  # stop its clients first",
			at, path.Join(f.Share.Path, "saved-while-unmounted"), f.Share.Path)
	case at == "/":
		return "findmnt /  # the next start of the system ends this"
	case f.Share.Path == "" || f.Mount.Folder == "":
		return shell.Command("findmnt %s  # unmount it, and mount the share there again", at)
	}
	bind := "sudo mount --bind "
	if f.Mount.ReadOnly {
		bind += "-o ro "
	}
	bind += shell.Words([]string{path.Join(f.Share.Path, f.Mount.Folder), at})
	return afterUnmount(slices.Concat(f.Snapshots, []string{at}), bind) + "  # stop its clients first"
}

// DeleteHint returns the hint for a command that deletes a subvolume with the given mounts.
func DeleteHint(mountPoints []string, command string) string {
	return "when you no longer need it: " + afterUnmount(mountPoints, command)
}

func afterUnmount(mountPoints []string, command string) string {
	if len(mountPoints) == 0 {
		return command
	}
	return "sudo umount " + shell.Words(mountPoints) + " && " + command
}
