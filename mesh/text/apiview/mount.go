package apiview

import (
	"path"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/mesh/facts/coverage"
)

// MountHint returns the command that makes the missing or wrong mount of f show its share.
func MountHint(f coverage.Finding) hint.Hint {
	at := f.Mount.Path
	switch {
	case f.Kind == coverage.NotMounted: // Rockstor may mount it first
		return hint.Shell("sudo mountpoint -q %s || sudo mount --bind -o X-mount.mkdir %s %s", at, f.Share.Path, at).Intro("for clients to see it")
	case f.Kind == coverage.SavedUnmounted: // a mount would hide the files
		return hint.Shell("sudo chattr -f -i %s; sudo mv -T --backup=numbered %[1]s %s && sudo mount --bind -o X-mount.mkdir %s %[1]s",
			at, path.Join(f.Share.Path, "saved-while-unmounted"), f.Share.Path).Remark("stop its clients first")
	case at == "/":
		return hint.Shell("findmnt /").Remark("the next start of the system ends this")
	case f.Share.Path == "" || f.Mount.Folder == "":
		return hint.Shell("findmnt", at).Remark("unmount it, and mount the share there again")
	}
	bind := hint.Shell("sudo mount --bind")
	if f.Mount.ReadOnly {
		bind = hint.Shell("sudo mount --bind -o ro")
	}
	bind = bind.For(path.Join(f.Share.Path, f.Mount.Folder), at)
	return afterUnmount(slices.Concat(f.Snapshots, []string{at}), bind).Remark("stop its clients first")
}

func afterUnmount(mountPoints []string, command hint.Hint) hint.Hint {
	if len(mountPoints) == 0 {
		return command
	}
	return hint.Shell("sudo umount", mountPoints...).Then(command)
}
