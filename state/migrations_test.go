package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dgraph-io/badger/v4"
	gocmp "github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/s2"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// started returns a store in memory that had the given entries when it was opened. The caller closes it.
func started(t *testing.T, entries []entry, mirror string) *Store {
	t.Helper()
	s, err := OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	err = s.db.Update(func(txn *badger.Txn) error {
		for _, e := range entries {
			if err := txn.Set(e.Key, e.Value); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, s.upgrade(migrations)); err != nil {
		t.Fatal(err)
	}
	values, err := s.readMirror(mirror)
	if err == nil && values != nil {
		_, err = s.restoreIfOutdated(values)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// historyOf returns the entries of s after each of its commits, which is all that a kill can leave.
func historyOf(t *testing.T, s *Store) [][]entry {
	t.Helper()
	history := make([][]entry, s.db.MaxVersion())
	err := s.db.View(func(txn *badger.Txn) error {
		it := txn.NewIterator(badger.IteratorOptions{AllVersions: true})
		defer it.Close()
		var key []byte
		var replacedAt uint64
		for it.Rewind(); it.Valid(); it.Next() {
			item := it.Item()
			if !slices.Equal(key, item.Key()) {
				key = item.KeyCopy(nil)
				replacedAt = s.db.MaxVersion() + 1
			}
			value, err := item.ValueCopy([]byte{})
			if err != nil {
				return err
			}
			for version := item.Version(); version < replacedAt && !item.IsDeletedOrExpired(); version++ {
				history[version-1] = append(history[version-1], entry{key, value})
			}
			replacedAt = item.Version()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return history
}

// checkEveryKill requires that a start has the same result, after whichever commit the previous one was killed.
func checkEveryKill(t *testing.T, entries []entry, mirror string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { // it stops the clock
		whole := started(t, entries, mirror)
		defer closed(t, whole)
		want := entriesOf(t, whole)
		history := historyOf(t, whole)
		if len(history) < len(migrations) {
			t.Fatalf("the migration made only %d commits", len(history))
		}
		for i, left := range history[1:] { // the first commit only initializes the store
			resumed := started(t, left, mirror)
			if diff := gocmp.Diff(want, entriesOf(t, resumed)); diff != "" {
				t.Errorf("killed after commit %d of %d:\n%s", i+2, len(history), diff)
			}
			closed(t, resumed)
		}
	})
}

// migrated returns a store that had the given values in schema 2. It checks the migration across every kill.
func migrated(t *testing.T, values ...any) *Store {
	t.Helper()
	old := memory(t)
	err := old.rewrite(func(tx *Tx) error {
		errs := []error{setSchema(tx.txn, kindSchema, 2)}
		for _, v := range values {
			errs = append(errs, putV2(tx, v))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		t.Fatal(err)
	}
	checkEveryKill(t, entriesOf(t, old), "")
	s := started(t, entriesOf(t, old), "")
	t.Cleanup(func() { closed(t, s) })
	return s
}

func putV2(tx *Tx, value any) error {
	switch v := value.(type) {
	case taskV2:
		return tx.put(v, kindTask, []byte(v.Name))
	case applianceV2:
		return tx.put(v, kindAppliance)
	case Share:
		return tx.PutShare(v)
	case Report:
		return tx.PutReport(v)
	case Policy:
		return tx.PutPolicy(v)
	case overridesV2:
		return tx.put(v, kindAppliance, overridesKeyV2[1:])
	case Grant:
		return tx.PutGrant(v)
	case Replica:
		return tx.PutReplica(v)
	}
	return fmt.Errorf("cannot store a %T", value)
}

func TestMigrate_ImportsSharesFromTasks(t *testing.T) {
	first, second := btrfs.UUID{1}, btrfs.UUID{2}
	me, home, third := certs.ID{9}, certs.ID{1}, certs.ID{3}
	handover := Handover{Root: second, Began: noon}
	enabled := Task{Enabled: true}
	report := fmt.Sprintf(`{"copies":[{"id":{"source":"%s"},"state":"promoted","promotion":{"subvolume":"%s"}}]}`, home, second)
	promoted := Report{Appliance: me, Data: s2.Encode(nil, []byte(report))} //nolint:staticcheck // stored reports use S2
	for name, c := range map[string]struct {
		tasks  []taskV2
		others []any
		want   Share
	}{
		"plain": {tasks: []taskV2{{Task: enabled}}},
		"task added after a swap": {
			tasks: []taskV2{{}, {Lineage: first, Former: [8]btrfs.UUID{first}}},
			want:  Share{ID: first, Former: []btrfs.UUID{first}},
		},
		"unrelated successor": {
			tasks: []taskV2{{Former: [8]btrfs.UUID{first}}, {ShareUUID: first, Phase: task.Archived}},
			want:  Share{Former: []btrfs.UUID{first}},
		},
		"one task has seen a rename": {
			tasks: []taskV2{{}, {Share: "old", ReplicaName: "photos", PreviousName: "photos", NewestAtRename: 7, ChangeAtRename: 8}},
			want:  Share{Name: "old", Renamed: Rename{From: "photos", NewestID: 7, LastChange: 8}},
		},
		"handover without phases": {
			tasks: []taskV2{{Task: enabled, HandedOver: noon}, {Task: enabled}},
			want:  Share{Role: handingOverV2, Handover: handover},
		},
		"handed over": {
			tasks: []taskV2{{Task: enabled}, {Phase: task.HandedOver, HandedOver: noon, Handover: second}},
			want:  Share{Role: handedOverV2, Handover: handover},
		},
		"interrupted takeback": {
			tasks: []taskV2{{Enabled: true, Phase: task.Active, Handover: first}},
			want:  Share{Role: takingBackV2, Handover: Handover{Root: first}},
		},
		"source after a failover": {tasks: []taskV2{{Phase: task.Retired}, {Task: enabled}}, want: Share{Role: supersededV2}},
		"stand-in": {
			tasks: []taskV2{
				{Target: third, Created: noon.Add(time.Second), StandIn: true}, {Target: home, Created: noon, StandIn: true},
			},
			want: Share{Home: home},
		},
		"reversed replica": {tasks: []taskV2{{Target: home}}, others: []any{promoted}, want: Share{Home: home}},
		"home after a failback": {
			tasks: []taskV2{{Target: home, TookOverShare: first, TookOverSnapshot: second}}, others: []any{promoted},
			want: Share{TookOver: Takeover{From: home, Subvolume: first, Snapshot: second}},
		},
		"no place": {tasks: []taskV2{{LocalOnly: true}}, want: Share{Guard: ShareGuard{Off: true, WhileLocal: true}}},
		"decision of the owner": {
			tasks: []taskV2{{}}, others: []any{Share{ID: first, Subvolume: second, Name: "photos", Role: copyV2, WorkLeftAt: noon}},
			want: Share{ID: first, Role: copyV2, WorkLeftAt: noon},
		},
		"changed after a downgrade": {
			tasks:  []taskV2{{Phase: task.Retired, Former: [8]btrfs.UUID{first}}},
			others: []any{Share{ID: btrfs.UUID{7}, Subvolume: first, Name: "photos", Role: liveV2, Routine: 5}},
			want:   Share{ID: btrfs.UUID{7}, Former: []btrfs.UUID{first}, Role: supersededV2, Routine: 5},
		},
	} {
		t.Run(name, func(t *testing.T) {
			values := append([]any{applianceV2{ID: me}}, c.others...)
			subvolumes := map[btrfs.UUID]bool{}
			for i, old := range c.tasks {
				old.Name = string(rune('a' + i))
				old.Share = cmp.Or(old.Share, "photos")
				old.ShareUUID = cmp.Or(old.ShareUUID, second)
				subvolumes[old.ShareUUID] = true
				values = append(values, old)
			}
			s := migrated(t, values...)
			want := c.want
			want.Version = ShareVersion
			want.Subvolume = second
			want.ID = cmp.Or(want.ID, second)
			want.Name = cmp.Or(want.Name, "photos")
			want.Role = cmp.Or(want.Role, liveV2)
			if got := mustRead(t, s, (*Tx).Shares); len(got) != len(subvolumes) || !reflect.DeepEqual(got[len(got)-1], want) {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			got := mustRead(t, s, func(tx *Tx) ([]taskV2, error) { return list[taskV2](tx, []byte{kindTask}) })[0]
			if got.Lineage != c.tasks[0].Lineage || got.Replica() != "photos" || got.Share != want.Name {
				t.Errorf("the task no longer continues its replica: %+v", got)
			}
			if got != (taskV2{Task: got.Task}) {
				t.Errorf("the task still repeats the record: %+v", got)
			}
		})
	}
}

func TestMigrate_DoesNotWidenAGrant(t *testing.T) {
	peer, pool := certs.ID{1}, btrfs.UUID{1}
	for name, c := range map[string]struct {
		firstRunOf100 time.Time
		wantNested    bool
	}{"never on 1.0.0": {}, "given before": {noon.Add(time.Hour), false}, "given after": {noon.Add(-time.Hour), true}} {
		s := migrated(t,
			applianceV2{ID: certs.ID{9}, ClockSteadySince: c.firstRunOf100},
			Grant{Peer: peer, Pool: pool, Shares: []string{"photos"}, Given: noon},
			Replica{Source: peer, Pool: pool, Share: "photos/raw"}, Replica{Source: peer, Pool: pool, Share: "music"},
		)
		g := mustRead(t, s, (*Tx).Grants)[0]
		if !g.Allows("photos/raw") || g.Allows("music") || g.Allows("photos/new") != c.wantNested {
			t.Errorf("%s: got %+v", name, g)
		}
	}
}

func TestMigrate_LeavesTasksOnlyTheirOwnSettings(t *testing.T) {
	policy := Policy{Name: "all", Settings: task.Settings{EverySeconds: 300, KeepTarget: "last=5"}}
	own := task.Settings{EverySeconds: 300, KeepTarget: "last=9", Window: "22:00-06:00"}
	const differing = task.KeyKeepTarget | task.KeyWindow
	for name, c := range map[string]struct {
		policy                 string
		overrides              []any
		wantOwn, wantInherited task.Keys
	}{
		"before 1.3.0":      {policy: "all", wantOwn: differing},
		"inherited history": {"all", []any{overridesV2{Version: 1}}, differing, task.KeyKeepTarget},
		"chosen": {
			policy: "all", overrides: []any{overridesV2{1, map[string][]string{"a": {"frequency", "keep there"}}}},
			wantOwn: differing | task.KeyFrequency,
		},
		"made by hand":   {wantOwn: task.AllKeys},
		"removed policy": {policy: "gone", wantOwn: task.AllKeys},
	} {
		s := migrated(t, append(c.overrides, policy, taskV2{Name: "a", Policy: c.policy, Settings: own})...)
		got := mustRead(t, s, (*Tx).Tasks)[0]
		stored := mustRead(t, s, (*Tx).storedTasks)[0]
		if got.Settings != own || got.OwnSettings().Keys != c.wantOwn || got.Inherited != c.wantInherited || stored.Settings != own.Only(c.wantOwn) {
			t.Errorf("%s: got %+v, stored as %+v", name, got, stored)
		}
	}
}

func TestMigrate_ConvertsMoreTasksThanOneTransactionHolds(t *testing.T) {
	s := memory(t)
	update(t, s, func(tx *Tx) error {
		errs := []error{tx.PutPolicy(Policy{Name: "all"})}
		for i := range 2000 {
			errs = append(errs, tx.PutTask(Task{Name: fmt.Sprint("share-", i), Policy: "all", KeepTarget: "9"}))
		}
		return errors.Join(errs...)
	})
	if err := s.migrate(migrations, firstStep(migrations, 2)); err != nil {
		t.Fatal(err)
	}
	for _, got := range mustRead(t, s, (*Tx).Tasks) {
		if got.OwnSettings() != (task.Layer{Keys: task.KeyKeepTarget, Values: task.Settings{KeepTarget: "9"}}) {
			t.Fatalf("%s has %+v", got.Name, got.OwnSettings())
		}
	}
}

func TestMigrate_ConvertsOpenAlertsWithoutSecrets(t *testing.T) {
	alerts := []Alert{{Code: "alert.failed", Text: `mail: parse "smtp://me:canary/@host"`}}
	got := mustRead(t, migrated(t, applianceV2{Appliance{ID: certs.ID{9}}, alerts}), (*Tx).AlertDeliveries)
	if len(got) != 1 || strings.Contains(got[0].Text, "canary") || !slices.Equal(got[0].Told, []string{AllChannels}) {
		t.Errorf("got %+v", got)
	}
}

func TestOpen_RejectsNewerMirror(t *testing.T) {
	file, err := memory(t).pack(map[string][]byte{string(keyOf(kindSchema)): binary.BigEndian.AppendUint32(nil, schema+1)})
	if err != nil {
		t.Fatal(err)
	}
	mirror := filepath.Join(t.TempDir(), "members")
	write(t, mirror, file)
	if _, _, err := Open(filepath.Join(t.TempDir(), "state"), mirror, slog.New(slog.DiscardHandler)); !errors.As(err, new(*SchemaError)) {
		t.Errorf("Open = %v", err)
	}
	if kept, err := os.ReadFile(mirror); err != nil || !slices.Equal(kept, file) {
		t.Errorf("the mirror has changed: %v", err)
	}
	if _, err := ReadBackup(file); !errors.As(err, new(*SchemaError)) {
		t.Errorf("ReadBackup = %v", err)
	}
}
