package fail

import (
	"fmt"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// PartAbsorbed reports that the share outer has ordinary files in the place of the nested subvolume of a task.
func PartAbsorbed(pool, part, outer, task string) *problem.Error {
	beside := strings.ReplaceAll(part, "/", "-") + "-restored" // inside the share, it would be a part without a copy
	return problem.Fail(problem.CodeNotASubvolume, "part", part, "outer", outer, "address", pool+":"+part, "task", task, "beside", beside)
}

// NotASubvolume reports a plain directory given as a share.
func NotASubvolume(path string) *problem.Error {
	return problem.Fail(problem.CodeNotASubvolume, "path", path)
}

// NotBtrfs reports a pool path on another file system. mounts lists the btrfs mounts.
func NotBtrfs(path, fsType string, mounts []string) *problem.Error {
	return problem.Fail(problem.CodeNotBtrfs, "path", path, "type", fsType, "mounts", mounts)
}

// NotGranted reports that a target does not let a source write into a pool.
func NotGranted(target, source, pool string) *problem.Error {
	return problem.Fail(problem.CodeNotGranted, "target", target, "source", source, "pool", pool)
}

// ShareNotGranted reports that a grant does not cover a share.
func ShareNotGranted(target, source, pool, share string) *problem.Error {
	return problem.Fail(problem.CodeNotGranted, "target", target, "source", source, "pool", pool, "unlisted", share)
}

// PartNotGranted reports that a grant for exact names covers a share but not a subvolume inside it.
func PartNotGranted(target, source, pool, part string) *problem.Error {
	return ShareNotGranted(target, source, pool, part).
		Fact("the grant on %s is for exact names and does not include nested subvolumes; list each one", target)
}

// RemotePoolAbsent reports that a pool of a peer is unavailable.
func RemotePoolAbsent(from, reason string) *problem.Error {
	return problem.Fail(problem.CodePoolAbsent, "from", from, "why", reason)
}

// PoolAbsent reports that a local pool is unavailable.
func PoolAbsent(reason string, hints hint.List) *problem.Error {
	return problem.Fail(problem.CodePoolAbsent, "why", reason).Hint(hints...)
}

// PoolNotFound reports an unknown pool and lists the known ones.
func PoolNotFound(target, pool string, pools []string) *problem.Error {
	return problem.Fail(problem.CodePoolNotFound, "target", target, "pool", pool, "pools", pools)
}

// SamePool reports that a share would be replicated into its own pool.
func SamePool(share, pool string, pools []string) *problem.Error {
	return problem.Fail(problem.CodeSelfTarget, "share", share, "pool", pool, "pools", pools)
}

// ShareExists reports that the name for a new share is taken. aside is an unused path for the existing share,
// and free an unused name for the new one.
func ShareExists(pool, share, path, aside, free string) *problem.Error {
	return problem.Fail(problem.CodeShareExists, "pool", pool, "share", share, "path", path, "aside", aside, "free", free)
}

// FolderHasName is like ShareExists for a name that an ordinary folder has.
func FolderHasName(pool, folder, path, aside, free string) *problem.Error {
	return problem.Errorf(problem.CodeShareExists, "pool %s already has a folder %q.", pool, folder).
		Hint(hint.Again("--as", free), hint.Shell("sudo mv -T", path, aside).Intro("to use that name, rename the folder first"))
}

// ShareGone reports that a share no longer exists.
func ShareGone(share, appliance string) *problem.Error {
	return problem.Fail(problem.CodeShareNotFound, "share", share, "appliance", appliance)
}

// ShareLost reports that a share no longer exists. task, if not empty, can restore it.
func ShareLost(share, appliance, task string) *problem.Error {
	return problem.Fail(problem.CodeShareNotFound, "share", share, "appliance", appliance, "restorable", task)
}

// ShareNotFound reports an unknown share name. unread describes the pools that were not searched.
func ShareNotFound(share, appliance, near string, unread []string) *problem.Error {
	return problem.Fail(problem.CodeShareNotFound,
		"share", share, "appliance", appliance, "near", near, "unread", unread)
}

// ShareShadowed reports that a share is gone and its name now resolves to a subvolume elsewhere.
func ShareShadowed(share string) *problem.Error {
	return problem.Fail(problem.CodeShareNotFound, "namesake", share)
}

// ShareNameTooLong reports a share whose name does not fit in a directory name on the target.
func ShareNameTooLong(share string) *problem.Error {
	return problem.Usage("the name of share %.60q... is too long for a replica.", share).
		Fact("the limit is 255 bytes, and each slash counts as 3; move the share to a shorter path")
}

// FileUnreadable reports that a file of a share is damaged on the source.
// replicated is the newest snapshot on the target, if there is one.
func FileUnreadable(share, path, replicated string) *problem.Error {
	return problem.Fail(problem.CodeRunFailed, "unreadable", fmt.Sprintf("%.200q", path), "share", share,
		"path", shell.EscapePath(share+"/"+path), "snapshot", replicated)
}

// IsLackOfRoom reports whether an error code says that a pool, a vault or a quota is full.
func IsLackOfRoom(code string) bool {
	return code == problem.CodeNoSpace || code == problem.CodeQuotaExceeded
}
