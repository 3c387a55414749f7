package convert

import (
	"context"
	"errors"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/pools"
)

// check refuses a folder that btrfs could convert, but whose share would cause trouble.
func (svc *Service) check(ctx context.Context, pool *pools.Pool, t Target) error {
	if err := svc.checkName(ctx, pool, t); err != nil {
		return err
	}
	return checkRecordFits(ctx, pool, t)
}

// checkRecordFits refuses a conversion that the snapshots of the enclosing share could not record.
func checkRecordFits(ctx context.Context, pool *pools.Pool, t Target) error {
	if t.Outer == "" {
		return nil
	}
	outer, err := pool.Share(ctx, t.Outer)
	if err != nil {
		return err
	}
	earlier, err := pool.ConvertedFolders(outer)
	if err != nil {
		return err
	}
	folders := []string{strings.TrimPrefix(t.Name, t.Outer+"/")}
	for _, folder := range earlier {
		folders = append(folders, folder.Path)
	}
	if model.ConversionsFit(folders) {
		return nil
	}
	return t.refusal("the snapshots of "+t.Outer+" cannot record another conversion").
		Fact("they record %s, and the limit is %d KiB", quantity.Count(int64(len(earlier)), "conversion"), model.MaxConversionBytes>>10).
		Fact("leave it as a folder of %s, or move it to the top of the pool and convert it there", t.Outer)
}

// checkName refuses a share that would confuse Rockstor.
func (svc *Service) checkName(ctx context.Context, pool *pools.Pool, t Target) error {
	names, err := svc.Restores.Namespace(ctx, pool, t.Name)
	if err != nil || names.IsZero() {
		return err
	}
	if !restore.IsAtTop(t.Name) {
		return t.refusal("Rockstor expects each share at the top of its pool").Fact("move the folder there, or convert the folder around it")
	}
	if names.Accepts(t.Name) {
		return nil
	}
	refusal := t.refusal("Rockstor misreads a name that has white space or ends in @")
	if holder, isTaken := names.Holder(t.Name); isTaken {
		refusal = t.refusal("Rockstor already uses its name for " + holder)
	}
	free := t.sibling(restore.FreeName(ctx, pool, names, t.Name))
	return refusal.Hint(hint.Shell("sudo mv -nT %s %s", t.Path, free).Intro("rename it first"))
}

func (t Target) refusal(reason string) *problem.Error {
	return problem.Errorf(problem.CodeNotConvertible, "%s cannot become a share: %s.", t.Path, reason)
}

// explain turns the errors of package btrfs into those of the API.
func (t Target) explain(err error) error {
	if unfinished, ok := errors.AsType[*inplace.UnfinishedError](err); ok {
		return problem.Errorf(problem.CodeShareInUse, "%s is a share now, but its conversion is unfinished: %v.", t.Name, unfinished.Err).
			Fact("no write is lost; btrmesh tries every minute to carry the rest over").
			Hint(hint.ShareConvert.For(t.Path).Intro("to finish now, stop that program and run"))
	}
	if busy, ok := errors.AsType[*btrfs.InUseError](err); ok {
		return revert.ExplainInUse(t.Path, busy)
	}
	refused, ok := errors.AsType[*inplace.UnconvertibleError](err)
	if !ok {
		return err
	}
	e := t.refusal(refused.Error())
	at := path.Join(t.Path, refused.Path)
	switch refused.Obstacle {
	case inplace.ObstacleSubvolume:
		return e.Fact("move that subvolume out of the folder with mv, and back after the conversion")
	case inplace.ObstacleMount:
		return e.Fact("unmount it or stop its container, and mount it again after the conversion")
	case inplace.ObstacleHardLink:
		return e.Fact("a hard link cannot connect two subvolumes; replace it with a copy, or convert a folder that has all its names").
			Hint(hint.Shell("sudo find %s -xdev -samefile %s", t.outerPath(), at).Intro("to list them"))
	case inplace.ObstacleLocked:
		return e.Hint(hint.Shell("sudo lsattr -d %s %s", t.Path, path.Dir(t.Path)))
	case inplace.ObstacleVerity:
		return e.Fact("a copy would lose that protection; move the file out of the folder")
	case inplace.ObstacleReadOnly:
	}
	return e
}

// outerPath returns the directory of the subvolume that contains the folder.
func (t Target) outerPath() string {
	if t.Outer == "" {
		return t.Pool.Path
	}
	outer := t.Path
	for name := t.Name; name != t.Outer && name != "."; name = path.Dir(name) {
		outer = path.Dir(outer)
	}
	return outer
}
