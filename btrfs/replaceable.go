package btrfs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/internal/sys"
)

// Replaceable reports whether a received subvolume can be replaced by an identical one with another
// UUID. That is the case unless it is mounted or a share or source snapshot was made from it.
func (p *Pool) Replaceable(ctx context.Context, s Subvolume) (ok bool, err error) {
	defer sys.WrapError("find users of subvolume", s.UUID.String(), &err)
	pool, err := mountUnder(p.dir)
	if err != nil {
		return false, err
	}
	mounts, err := privateMounts(pool)
	if err != nil {
		return false, err
	}
	for _, m := range mounts {
		if slices.Contains(strings.Split(m.VFSOptions, ","), fmt.Sprint("subvolid=", s.ID)) {
			return false, nil
		}
	}
	f, err := readForest(ctx, p.dir)
	if err != nil {
		return false, err
	}
	for _, t := range f {
		isSuccessor := !t.ReceivedUUID.IsZero() && t.ReceivedUUID != s.ReceivedUUID
		if t.linked && t.ParentUUID == s.UUID && !isSuccessor {
			return false, nil
		}
	}
	return true, nil
}
