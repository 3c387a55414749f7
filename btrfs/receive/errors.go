package receive

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
)

// Errors that callers can test for with [errors.Is].
var (
	ErrNoParent = errors.New("parent snapshot is not in the replica")
	ErrModified = errors.New("snapshot was modified after it was committed")
	ErrExists   = errors.New("snapshot is already committed")
	ErrNewest   = errors.New("cannot delete the newest snapshot of a replica")
	ErrBusy     = errors.New("snapshot is already being received")
	ErrPromoted = errors.New("replica is already promoted")

	ErrNoCheckpoint = errors.New("no such checkpoint")
)

// Stream rules that can only be checked against the file system. The texts are constant so
// that violations can be counted by rule.
const (
	ruleBeneath    = "path passes a symbolic link or leaves the subvolume"
	ruleFits       = "command does not fit the tree it is applied to"
	ruleRegular    = "not a regular file"
	ruleSymlink    = "mode of a symbolic link"
	ruleSource     = "clone source is not allowed"
	ruleNoData     = "stream was made without file data"
	ruleDecode     = "compressed data does not decode"
	ruleUUID       = "snapshot is not the one agreed on"
	ruleCTransID   = "snapshot changed since it was agreed on"
	ruleParentUUID = "parent is not the one agreed on"
)

// ruleError returns an error for a violated stream rule. commandError adds the position.
func ruleError(rule string, err error) error { return &sendstream.Error{Rule: rule, Err: err} }

// commandError adds the context of c to err. It returns an [*sendstream.Error] if the stream
// is invalid. For a local failure it returns an [*UnfitError] or wraps the errno.
func commandError(c *sendstream.Command, err error) error {
	if err == nil {
		return nil
	}
	if broken, ok := errors.AsType[*sendstream.Error](err); ok {
		return &sendstream.Error{Offset: c.Offset, Command: c.Type, Rule: broken.Rule, Err: broken.Err}
	}
	if err := unfit(c, err); err != nil {
		return err
	}
	err = fmt.Errorf("%q: %w", c.Path, err)
	if rule := ruleOf(err); rule != "" {
		return &sendstream.Error{Offset: c.Offset, Command: c.Type, Rule: rule, Err: err}
	}
	return fmt.Errorf("%s %w at byte %d", c.Type, err, c.Offset)
}

// ruleOf returns the rule violation that an errno indicates, or "" for a local failure. A run
// has exclusive use of its staging directory, so only the stream can have created or removed a
// path.
func ruleOf(err error) string {
	switch {
	case errors.Is(err, unix.ELOOP), errors.Is(err, unix.EXDEV):
		return ruleBeneath
	case errors.Is(err, unix.ENOENT), errors.Is(err, unix.EEXIST), errors.Is(err, unix.ENOTDIR),
		errors.Is(err, unix.EISDIR), errors.Is(err, unix.ENOTEMPTY), errors.Is(err, unix.ENAMETOOLONG):
		return ruleFits
	}
	return ""
}

// UnfitError reports a valid stream that this pool or process cannot store, with a hint for
// the operator. It does not wrap the errno, which callers would misinterpret.
type UnfitError struct {
	Path   string // relative to the snapshot root
	Reason string
	Cure   string // suggested fix; [Target.Receive] replaces "POOL" with the pool's path
}

// poolPlaceholder stands for the pool's path in a hint until [Target.Receive] fills it in.
const poolPlaceholder = "POOL"

// Error returns the path, the reason and the hint.
func (e *UnfitError) Error() string { return fmt.Sprintf("%q: %s; %s", e.Path, e.Reason, e.Cure) }

// unfit returns an [*UnfitError] if c failed with err because of a limit of the pool or
// process, and nil otherwise.
func unfit(c *sendstream.Command, err error) error {
	reason, hint := "", ""
	name := string(c.Name)
	switch {
	case c.Type == sendstream.CmdSetXattr && isACL(name) && errors.Is(err, unix.EOPNOTSUPP):
		reason, hint = "it has an ACL, but the pool is mounted without ACL support", "mount -o remount,acl "+poolPlaceholder
	case c.Type == sendstream.CmdSetXattr && name == "security.selinux" && errors.Is(err, unix.EINVAL):
		reason = fmt.Sprintf("the local SELinux policy does not define its label %q",
			strings.TrimRight(string(c.Data), "\x00"))
		hint = "install a policy that defines the label, or grant the daemon CAP_MAC_ADMIN"
	case c.Type == sendstream.CmdSetXattr && len(name)+len(c.Data) > maxAttribute && errors.Is(err, unix.ENOSPC):
		reason = fmt.Sprintf("its attribute %s has %d bytes, more than a metadata block of the pool holds",
			name, len(c.Data))
		hint = "remove it at the source, or use a pool made by mkfs.btrfs --nodesize 65536"
	case c.Type == sendstream.CmdLink && errors.Is(err, unix.EMLINK):
		reason, hint = "it has more hard links than the pool allows", "unmount the pool and run btrfstune -r DEVICE"
	case c.Type == sendstream.CmdMknod && errors.Is(err, unix.EPERM):
		reason = "it is a device, and the daemon is not permitted to create devices"
		hint = "remove DevicePolicy=, DeviceAllow= and PrivateDevices= from its unit, or run it outside of a container"
	case c.Type == sendstream.CmdChown && errors.Is(err, unix.EINVAL):
		reason = fmt.Sprintf("its owner %d:%d does not exist in the container the daemon runs in", c.UID, c.GID)
		hint = "run the daemon outside the container, or in one that maps all owners"
	default:
		return nil
	}
	return &UnfitError{Path: string(c.Path), Reason: reason, Cure: hint}
}

// maxAttribute is the maximum combined length of an extended attribute's name and value with
// the usual 16 KiB metadata blocks. Longer attributes fail with ENOSPC.
const maxAttribute = 16 << 10 * 98 / 100

func isACL(name string) bool { return name == xattrACL || name == xattrDefaultACL }
