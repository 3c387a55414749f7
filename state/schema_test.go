package state

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// set writes raw bytes, bypassing the typed methods.
func set(t *testing.T, s *Store, key, value []byte) {
	t.Helper()
	update(t, s, func(tx *Tx) error { return tx.set(key, value) })
}

func TestOpen_RejectsNewerSchema(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	set(t, s, keyOf(kindSchema), []byte{0, 0, 0, schema + 1})
	closed(t, s)
	for range 2 { // the refusal must leave no lock behind
		_, _, err := Open(dir, "", slog.New(slog.DiscardHandler))
		var e *SchemaError
		if !errors.As(err, &e) || e.Found != schema+1 || e.Known != schema {
			t.Errorf("got %v", err)
		}
	}
}

func TestOpen_MissingSchema(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	update(t, s, func(tx *Tx) error {
		return errors.Join(tx.PutTask(Task{Name: "a"}), tx.drop(keyOf(kindSchema)))
	})
	closed(t, s)
	s, m, err := Open(dir, "", slog.New(slog.DiscardHandler))
	if err != nil || len(m.Damage) != 1 {
		t.Fatal(m.Damage, err)
	}
	closed(t, s)
}

func TestSchema_CorruptNumber(t *testing.T) {
	for _, value := range [][]byte{nil, {1}, {0, 0, 0, 0}, {0, 0, 0, 0, 1}} {
		s := memory(t)
		set(t, s, keyOf(kindSchema), value)
		_, err := s.schemaAt(kindSchema)
		if _, ok := errors.AsType[*CorruptError](err); !ok {
			t.Errorf("%x: got %v", value, err)
		}
	}
}

func TestOpen_NewStoreHasCurrentSchema(t *testing.T) {
	if got, err := memory(t).schemaAt(kindSchema); got != schema || err != nil {
		t.Errorf("schema = %d, %v; want %d", got, err, schema)
	}
}

func TestUpgrade_ResumesAfterInterruption(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	s := onDisk(t, dir)
	defer closed(t, s)
	update(t, s, func(tx *Tx) error { return tx.PutTask(aTask()) })
	copyDir := fmt.Sprintf("%s.bak-%d", dir, schema)
	for _, stale := range []string{copyDir, copyDir + ".partial"} {
		if err := os.Mkdir(stale, 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(stale, "MANIFEST"), []byte("stale"))
	}

	interrupted := errors.New("interrupted")
	calls := 0
	steps := append(slices.Clip(migrations), migration{schema + 1, "test", func(s *Store) error {
		calls++
		if calls > 1 {
			return nil
		}
		update(t, s, func(tx *Tx) error { return tx.DeleteTask(aTask().Name) })
		return interrupted
	}})
	if err := s.upgrade(steps); !errors.Is(err, interrupted) {
		t.Fatalf("first attempt: %v", err)
	}
	if err := s.upgrade(migrations); !errors.As(err, new(*SchemaError)) {
		t.Errorf("the older release opens a partly migrated store: %v", err)
	}
	for range 2 {
		if err := s.upgrade(steps); err != nil || calls != 2 {
			t.Fatalf("upgrade = %v after %d calls of the step, want 2 calls", err, calls)
		}
	}

	original := onDisk(t, copyDir)
	defer closed(t, original)
	if tasks, err := Read(original, (*Tx).Tasks); len(tasks) != 1 || err != nil {
		t.Errorf("the copy has tasks %v, %v; want the task from before the first attempt", tasks, err)
	}
}
