package state

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// mirroredMemory returns a store with one task, and a function that restores the tasks from its mirror.
func mirroredMemory(t *testing.T) (s *Store, restored func() []Task) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "members")
	s = memory(t)
	if err := s.UseMirror(path, new(Mended)); err != nil {
		t.Fatal(err)
	}
	update(t, s, func(tx *Tx) error { return tx.PutTask(Task{Name: "photos"}) })
	return s, func() []Task {
		copied := filepath.Join(t.TempDir(), "members")
		write(t, copied, content(t, path))
		fresh := memory(t)
		if err := fresh.UseMirror(copied, new(Mended)); err != nil {
			t.Fatal(err)
		}
		return mustRead(t, fresh, (*Tx).Tasks)
	}
}

func TestMirror_RunDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, restored := mirroredMemory(t)
		update(t, s, func(tx *Tx) error {
			return tx.ChangeTask("photos", func(p *Task) { p.Begun, p.FlagsChecked, p.InodeFlags, p.TargetDisk = uuid(1), 7, 1, uuid(2) })
		})
		if got := restored()[0]; !got.Begun.IsZero() {
			t.Errorf("the run waited for the mirror: %+v", got)
		}
		time.Sleep(mirrorDelay + time.Second)
		if got := restored()[0]; got.Begun != uuid(1) || got.FlagsChecked != 7 || got.TargetDisk != uuid(2) {
			t.Errorf("the mirror did not follow: %+v", got)
		}
	})
}

func TestMirror_BatchIsWrittenOnce(t *testing.T) {
	endings := map[string]func(*testing.T, *Store){
		"flush": func(_ *testing.T, s *Store) { s.FlushMirror() },
		"close": closed,
		"another change": func(t *testing.T, s *Store) {
			t.Helper()
			update(t, s, func(tx *Tx) error { return tx.ChangeTask("photos", func(p *Task) { p.KeepTarget = "7" }) })
		},
	}
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, restored := mirroredMemory(t)
				for i := range 5 {
					update(t, s, func(tx *Tx) error {
						tx.DeferMirror()
						return tx.PutTask(Task{Name: fmt.Sprint("task", i)})
					})
				}
				if n := len(restored()); n != 1 {
					t.Errorf("the mirror has %d tasks during the batch", n)
				}
				end(t, s)
				if n := len(restored()); n != 6 {
					t.Errorf("the mirror has %d tasks after the batch", n)
				}
			})
		})
	}
}

func TestSaveReport_ReplacesAnySize(t *testing.T) {
	s := memory(t)
	const batch = partsPerTransaction * reportPartBytes
	for i, size := range []int{100, 3 << 20, 2 * batch, batch + 1, batch, 100} {
		data := bytes.Repeat([]byte{byte(i), 1, 2, 3, 4, 5, 6}, size/7+1)[:size]
		if err := s.SaveReport(Report{id(1), data}); err != nil {
			t.Fatal(err)
		}
		if got := mustRead(t, s, (*Tx).Reports); len(got) != 1 || !bytes.Equal(got[0].Data, data) {
			t.Fatalf("a report of %d bytes was not read back", size)
		}
		// A crash during the next SaveReport leaves some of its parts.
		update(t, s, func(tx *Tx) error {
			first := uint32(1000 * (i + 1))
			return tx.putReportParts(reportPart{Report{id(1), []byte("torn")}, first, first + 40}, first)
		})
		if got := mustRead(t, s, (*Tx).Reports); len(got) != 1 || !bytes.Equal(got[0].Data, data) {
			t.Fatalf("an unfinished report replaced the one of %d bytes", size)
		}
	}
}
