package browse

import (
	"context"
	"errors"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// addOffline gives the share a location that cannot be searched.
func (f *fixture) addOffline(known Extent) {
	online := f.Shares[0].Locations
	f.Shares[0].Locations = func(ctx context.Context) []Location {
		return append(online(ctx), Location{Appliance: "nas-c", Pool: "tank", Err: errors.New("offline"), Extent: known})
	}
}

func TestRestore_ReportsPlaceThatMayHaveNewerVersion(t *testing.T) {
	upTo := func(snapshot byte) Extent { return Extent{Newest: []btrfs.UUID{{snapshot}}} }
	for name, test := range map[string]struct {
		known      Extent
		req        fileapi.RestoreFile
		code, want string
	}{
		"nothing is known":        {code: problem.CodeRestoreIncomplete, want: "2"},
		"it has an unseen one":    {known: upTo(9), code: problem.CodeRestoreIncomplete, want: "2"},
		"it may have one between": {known: upTo(3), code: problem.CodeRestoreIncomplete, want: "2"},
		"it has nothing newer":    {known: upTo(2), want: "2"},
		"it has nothing":          {known: Extent{Empty: true}, want: "2"},
		"it was sent a known one": {known: Extent{Newest: []btrfs.UUID{{1}}, Pending: btrfs.UUID{3}}, want: "2"},
		"it was sent another": {
			known: Extent{Newest: []btrfs.UUID{{1}}, Pending: btrfs.UUID{9}}, code: problem.CodeRestoreIncomplete, want: "2",
		},
		"a named snapshot":        {req: fileapi.RestoreFile{At: "20261201T120000Z"}, want: "1"},
		"a time":                  {req: fileapi.RestoreFile{At: "yesterday"}, code: problem.CodePeerUnreachable},
		"a time after its newest": {known: upTo(1), req: fileapi.RestoreFile{At: "yesterday"}, want: "2"},
		"an unknown name":         {req: fileapi.RestoreFile{At: "20261201T130000Z"}, code: problem.CodePeerUnreachable},
		"a dry run":               {req: fileapi.RestoreFile{DryRun: true}, code: problem.CodeRestoreIncomplete},
		"over a live file":        {req: fileapi.RestoreFile{Overwrite: true, Force: true}, code: problem.CodePeerUnreachable, want: "live"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "echo 1 >file", "echo 2 >file", "true")
			f.addOffline(test.known)
			if test.req.Overwrite {
				f.shell(f.share, "echo live >file")
			}
			test.req.Path = "photos/file"
			code := ""
			if err := f.restore(t.Context(), test.req); err != nil {
				code = problem.AsError(err).Code
			}
			if got := f.shell(f.share, "test ! -e file || cat file"); code != test.code || got != test.want {
				t.Errorf("restored %q with the error %q, want %q with %q", got, code, test.want, test.code)
			}
		})
	}
}

func TestRestore_PlaceThatIsAwayCountsIfItCouldChangeTheResult(t *testing.T) {
	leftOnDayOne := Extent{Newest: []btrfs.UUID{{1}}, TakenAt: december(1)}
	for name, test := range map[string]struct {
		excuse Excuse
		req    fileapi.RestoreFile
		fails  bool
	}{
		"nothing is missing here":        {Away, fileapi.RestoreFile{Path: "photos/whole"}, true},
		"missing files":                  {Away, fileapi.RestoreFile{Path: "photos"}, true},
		"a deleted folder":               {Away, fileapi.RestoreFile{Path: "photos/gone"}, true},
		"deletions since it was there":   {Away, fileapi.RestoreFile{Path: "photos", Since: "2026-12-01 11:30"}, true},
		"later deletions":                {Away, fileapi.RestoreFile{Path: "photos", Since: "2026-12-01 13:00"}, false},
		"later deletions, and it is off": {NoExcuse, fileapi.RestoreFile{Path: "photos", Since: "2026-12-01 13:00"}, false},
		"a named snapshot":               {Away, fileapi.RestoreFile{Path: "photos/gone", At: "20261201T120000Z"}, false},
		"the place of an archived task":  {Retired, fileapi.RestoreFile{Path: "photos"}, false},
		"a time after it left":           {Away, fileapi.RestoreFile{Path: "photos/gone", At: "2026-12-01 13:00"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "mkdir whole gone; echo 1 >gone/file", "mkdir whole")
			f.shell(f.share, "mkdir whole")
			online := f.Shares[0].Locations
			f.Shares[0].Locations = func(ctx context.Context) []Location {
				return append(online(ctx), Location{Appliance: "nas-a", Pool: "usb", Err: errors.New("away"), Extent: leftOnDayOne, Excuse: test.excuse})
			}
			err := f.restore(t.Context(), test.req)
			if (err != nil) != test.fails || (err != nil && problem.AsError(err).Code != problem.CodeRestoreIncomplete) {
				t.Errorf("error: %v", err)
			}
			if test.req.Path != "photos/whole" {
				f.shell(f.share, "cat gone/file")
			}
		})
	}
}

func TestRestore_OnlyNamesTheAbsentDiskOfARotation(t *testing.T) {
	for name, req := range map[string]fileapi.RestoreFile{
		"nothing is missing here": {Path: "photos/whole"},
		"missing files":           {Path: "photos"},
		"a deleted folder":        {Path: "photos/gone"},
		"a dry run":               {Path: "photos", DryRun: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "mkdir whole gone; echo 1 >gone/file", "mkdir whole")
			f.shell(f.share, "mkdir whole")
			online := f.Shares[0].Locations
			f.Shares[0].Locations = func(ctx context.Context) []Location {
				return append(online(ctx),
					Location{Appliance: "nas-a", Pool: "vault/blue", Err: ErrNoReplica, Excuse: Away},
					Location{Appliance: "nas-a", Pool: "vault/red", Err: errors.New("away"), Excuse: Away})
			}
			var last fileapi.FileRestore
			err := f.Restore(t.Context(), req, func(r fileapi.FileRestore) error {
				last = r
				return nil
			})
			if err != nil || !last.MayLackFiles || last.Done == req.DryRun {
				t.Fatalf("the restore ended with %+v and the error %v", last, err)
			}
			if len(last.Warnings) != 1 || last.Warnings[0].String() != "red is away, and may have other files or newer versions" {
				t.Errorf("the warnings are %q", last.Warnings)
			}
			if req.Path != "photos/whole" && !req.DryRun {
				f.shell(f.share, "cat gone/file")
			}
		})
	}
}

func TestRestore_AwaitsASleepingApplianceBesideADisk(t *testing.T) {
	f := newFixture(t, "mkdir gone; echo 1 >gone/file", "")
	online := f.Shares[0].Locations
	f.Shares[0].Locations = func(ctx context.Context) []Location {
		return append(online(ctx),
			Location{Appliance: "nas-a", Pool: "vault/blue", Err: ErrNoReplica, Excuse: Away},
			Location{Appliance: "nas-c", Pool: "tank", Err: errors.New("away"), Excuse: Away})
	}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/gone"})
	if err == nil || problem.AsError(err).Code != problem.CodeRestoreIncomplete {
		t.Errorf("error: %v", err)
	}
	f.shell(f.share, "cat gone/file")
}
