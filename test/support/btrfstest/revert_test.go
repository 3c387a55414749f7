package btrfstest

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestFake_RevertFailsHalfWay(t *testing.T) {
	fake := NewFake("pool")
	b := newFixture(t, func(*testing.T) Volumes { return fake })
	r, files := b.changedShare()

	fake.Inject(Fault{Op: OpRevert, Err: unix.ENOSPC, Bytes: 1})
	_, err := fake.Revert(t.Context(), r)
	b.wantError("revert with a fault", err, unix.ENOSPC)

	crashing := r
	crashing.Progress = func(int64, int64) { fake.Crash() }
	_, err = fake.Revert(t.Context(), crashing)
	b.wantError("revert with a crash", err, ErrCrashed)

	rest, err := fake.Revert(t.Context(), r)
	b.noError("resume", err)
	if rest.Restored != 1 || rest.Replaced+rest.Removed != 0 || !b.hasFiles("photos", files) {
		t.Errorf("the last revert changed %+v, want one restored file", rest)
	}
}
