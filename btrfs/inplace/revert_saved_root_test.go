//go:build root

package inplace_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/test/support/pooltest"
)

// save gives the request snapshots of the share, beside it. The first is saved0.
func (c *revertCase) save() {
	c.Helper()
	count := 0
	take := func() btrfs.UUID {
		at := snapshotAt(c.T, c.dir, fmt.Sprint(c.pool.Path(), "/saved", count), true)
		count++
		return uuidAt(c.T, at)
	}
	c.request.Saved = take()
	c.request.SaveAgain = func() (btrfs.UUID, error) {
		if count > 100 {
			return btrfs.UUID{}, errors.New("too many snapshots")
		}
		return take(), nil
	}
}

//test:full
func TestRevert_KeepsWritesThatFollowTheSavedState(t *testing.T) {
	for name, tc := range map[string]struct {
		meanwhile string
		wantIn    string // the file that has the new text afterwards
		wantOld   string // the files that have the old text
		wantLeft  string
	}{
		"added":             {"echo new >x", "share/x", "changed deleted dir/f same", ""},
		"unplanned file":    {"echo new >same", "share/same", "changed deleted dir/f", ""},
		"rewritten":         {"echo new >changed", "saved1/changed", "changed deleted dir/f same", ""},
		"forged time":       {"echo new 1<>changed; touch -r ../saved0/changed changed", "saved1/changed", "changed deleted dir/f same", ""},
		"renamed over":      {"echo new >x; mv x changed", "share/changed", "deleted dir/f same", "changed"},
		"created again":     {"echo new >deleted", "share/deleted", "changed dir/f same", "deleted"},
		"surplus rewritten": {"echo new >>extra", "share/extra", "changed deleted dir/f same", "extra"},
		"surplus replaced":  {"echo new >x; mv x extra", "share/extra", "changed deleted dir/f same", "extra"},
		"surplus directory": {"echo new >junk/x", "share/junk/x", "changed deleted dir/f same", "junk"},
		"directory again":   {"mkdir dir; echo new >dir/x", "saved1/dir/x", "changed deleted dir/f same", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRevertCase(t, "mkdir dir; echo old | tee same changed deleted dir/f",
				"rm -r deleted dir; mkdir junk; echo bad | tee changed extra junk/f")
			c.save()
			c.sh(tc.meanwhile)
			var left []string
			c.request.Left = func(path string) { left = append(left, path) }
			_, err := inplace.On(c.pool).Revert(t.Context(), c.request)
			pooltest.Must(t, err)
			c.wantOutput("cd ..; grep -rl new share saved*", tc.wantIn)
			c.wantOutput("grep -rl old | sort", tc.wantOld)
			if got := strings.Join(slices.Compact(left), " "); got != tc.wantLeft {
				t.Errorf("the revert reports %q as left, want %q", got, tc.wantLeft)
			}
		})
	}
}

func TestRevert_LosesNoLineThatIsAppendedMeanwhile(t *testing.T) {
	const files = 20
	c := newRevertCase(t, "for i in {0..19}; do echo old >$i; done", "for i in {0..19}; do echo bad >$i; done; rm {0..4}")
	ctx, stop := context.WithCancel(t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer stop()
	lines := 0
	started := make(chan struct{})
	markStarted := sync.OnceFunc(func() { close(started) })
	client.Go(func() {
		defer markStarted()
		for tick := time.Tick(100 * time.Microsecond); ctx.Err() == nil; <-tick {
			file, err := os.OpenFile(fmt.Sprint(c.dir, "/", lines%files), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
			if err != nil {
				t.Error(err)
				return
			}
			_, writeErr := fmt.Fprintln(file, "line", lines)
			if err := errors.Join(writeErr, file.Close()); err != nil {
				t.Error(err)
				return
			}
			lines++
			markStarted()
		}
	})
	<-started
	c.save()
	_, err := inplace.On(c.pool).Revert(t.Context(), c.request)
	pooltest.Must(t, err)
	stop()
	client.Wait()
	c.wantOutput("cd ..; grep -rhao 'line [0-9]*$' share saved* | sort -u | wc -l", fmt.Sprint(lines))
}

func TestRevert_ReaderKeepsItsVersion(t *testing.T) {
	c := newRevertCase(t, "echo old | tee a read z", "echo new | tee a read z extra; chattr +i extra")
	c.save()
	reader, err := os.Open(c.dir + "/read")
	pooltest.Must(t, err)
	defer func() { pooltest.Must(t, reader.Close()) }()
	_, err = inplace.On(c.pool).Revert(t.Context(), c.request)
	pooltest.Must(t, err)
	wantSameTree(t, c.dir, c.to)
	c.wantOutput("cd ..; echo saved*", "saved0")
	if content, err := io.ReadAll(reader); err != nil || string(content) != "new\n" {
		t.Errorf("the reader gets %q, %v", content, err)
	}
}
