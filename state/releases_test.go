package state

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/google/go-cmp/cmp"

	"btrmesh/certs"
)

// The fixtures come from testdata/releases/generate.sh.
var (
	schema1Releases = []string{"999400e", "07e4518"}
	releases        = append(slices.Clip(schema1Releases), "eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6")
)

// renamed maps the fields of 999400e to their current names.
var renamed = strings.NewReplacer(
	"\nAppliance.Twin.Addresses[0]", "\nAppliance.Duplicate.Address",
	"\nAppliance.Twin", "\nAppliance.Duplicate",
	"\nAppliance.Alerts[0]", "\nAlertDelivery",
	"\nInvite.Bound ", "\nInvite.UsedBy ",
	"\nInvite.Bound", "\nInvite.Used",
	"\nInvite.QuotaBytes", "\nInvite.Grant.QuotaBytes",
	"\nInvite.ReceiveInto", "\nInvite.Grant.Pool",
	"\nInvite.ReceivePool", "\nInvite.Grant.PoolName",
	"\nKept.Subject", "\nKept.About",
	"\nKept.Verdict = 1", "\nKept.Ruling = 4",
	"\nRuling.Hash", "\nRuling.About",
	"\nRuling.Standing", "\nRuling.Ruling",
	"\nRun.Error", "\nRun.Message",
	"\nTask.LimitBytes ", "\nTask.LimitBytesPerSecond ",
	"\nTask.OutsideBytes ", "\nTask.OutsideBytesPerSecond ",
)

// obsolete lists the fields that nothing needs any more.
var obsolete = []string{
	"Appliance.Instance", "Appliance.Boots", "Peer.Instance", // each start picks a new instance
	"Peer.Addresses[0]", // the peer's signed description has them
	"Task.Pending",      // the target reports its checkpoints
	"Invite.BootID",     // never set

	"Overrides.Version", "Overrides.ByTask", // see TestMigrate_LeavesTasksOnlyTheirOwnSettings
}

// ofShare matches the fields that repeated the record of a share in its tasks. The task of the fixtures sends a replica and
// has no share; TestMigrate_ImportsSharesFromTasks covers the others.
var ofShare = regexp.MustCompile(`^Task\.(HandedOver|PreviousName|NewestAtRename|ChangeAtRename|Former\[\d]|Handover|StandIn|` +
	`TookOverShare|TookOverSnapshot) `)

// notMirrored matches the fields that mirrors and backups omit or round.
var notMirrored = regexp.MustCompile(`^(Run|Replica|Invite|Report|AlertDelivery|SpaceHistory|Traffic|Web)\.|` +
	`^Task\.(NextRun|FreshAt|LastCommitted|Base|Took|` +
	`ReplicaPath|Failures|Stalled|NextTry|Busy|RunRequested|FullRequested|FullByRestore|FailedRun|CommittedAt) `)

func copyFixture(t *testing.T, name string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata/releases", name))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// openChecked opens dir/store with the mirror in dir, and requires both to be undamaged.
func openChecked(t *testing.T, dir, store string) *Store {
	t.Helper()
	s, repairs, err := Open(filepath.Join(dir, store), filepath.Join(dir, "members"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closed(t, s) })
	if _, err := s.Check(); err != nil || len(repairs.Damage) > 0 {
		t.Errorf("Check = %v, damage = %v", err, repairs.Damage)
	}
	return s
}

func mustRead[T any](t *testing.T, s *Store, read func(*Tx) (T, error)) T {
	t.Helper()
	v, err := Read(s, read)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func listRuns(f RunFilter) func(*Tx) ([]Run, error) {
	return func(tx *Tx) ([]Run, error) { return tx.Runs(f) }
}

func fixtureTraffic(tx *Tx) (Traffic, error) {
	traffic, _, err := tx.Traffic(noon)
	return traffic, err
}

func linesOf[T any](label string, values ...T) (lines []string) {
	for _, v := range values {
		lines = append(lines, fieldLines(label, reflect.ValueOf(v))...)
	}
	return lines
}

// compareFields checks that s has each value in dir/fields.txt that wanted selects.
func compareFields(t *testing.T, s *Store, dir string, wanted func(line string) bool) {
	t.Helper()
	got := slices.Concat(
		linesOf("Appliance", mustRead(t, s, (*Tx).Appliance)),
		linesOf("Peer", mustRead(t, s, (*Tx).Peers)...),
		linesOf("Grant", mustRead(t, s, (*Tx).Grants)...),
		linesOf("Task", mustRead(t, s, (*Tx).Tasks)...),
		linesOf("Replica", mustRead(t, s, (*Tx).Replicas)...),
		linesOf("Invite", mustRead(t, s, (*Tx).Invites)...),
		linesOf("Record", mustRead(t, s, (*Tx).Records)...),
		linesOf("Policy", mustRead(t, s, (*Tx).Policies)...),
		linesOf("Report", mustRead(t, s, (*Tx).Reports)...),
		linesOf("AlertChannel", mustRead(t, s, (*Tx).AlertChannels)...),
		linesOf("AlertDelivery", mustRead(t, s, (*Tx).AlertDeliveries)...),
		linesOf("Gateways", mustRead(t, s, (*Tx).Gateways)),
		linesOf("Guest", mustRead(t, s, (*Tx).Guests)...),
		linesOf("Share", mustRead(t, s, (*Tx).Shares)...),
		linesOf("SpaceHistory", mustRead(t, s, (*Tx).SpaceHistories)...),
		linesOf("Traffic", mustRead(t, s, fixtureTraffic)),
		linesOf("Web", mustRead(t, s, (*Tx).Web)),
		linesOf("Run", mustRead(t, s, listRuns(RunFilter{Failed: true}))...),
	)
	for _, ruling := range mustRead(t, s, (*Tx).Rulings) {
		label := "Ruling"
		if ruling.Ruling == certs.Kept {
			label = "Kept"
		}
		got = append(got, linesOf(label, ruling)...)
	}
	text, err := os.ReadFile(filepath.Join(dir, "fields.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(renamed.Replace(strings.TrimSpace(string(text))), "\n") {
		field, _, _ := strings.Cut(line, " = ")
		isDropped := slices.Contains(obsolete, field) || ofShare.MatchString(line)
		if wanted(line) && !isDropped && !slices.Contains(got, line) {
			t.Errorf("lost or changed: %s", line)
		}
	}
}

func everyField(string) bool         { return true }
func mirroredField(line string) bool { return !notMirrored.MatchString(line) }

// oldMirrorField also selects the open alerts that a released mirror has in its appliance record.
func oldMirrorField(line string) bool {
	return mirroredField(line) || strings.Contains(line, "= Appliance.Alerts.")
}

func TestOpen_ReleasedStore(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			dir := copyFixture(t, release)
			s := openChecked(t, dir, "state")
			compareFields(t, s, dir, everyField)

			// The rewritten mirror restores a lost store.
			compareFields(t, openChecked(t, dir, "empty"), dir, mirroredField)
		})
	}
}

// rawEntries reads a closed store without migrating it.
func rawEntries(t *testing.T, dir string) []entry {
	t.Helper()
	db, err := badger.Open(smallOptions(dir).WithLogger(nil))
	if err != nil {
		t.Fatal(err)
	}
	s := &Store{db: db}
	defer closed(t, s)
	return entriesOf(t, s)
}

func entriesOf(t *testing.T, s *Store) (entries []entry) {
	t.Helper()
	return mustRead(t, s, func(tx *Tx) ([]entry, error) {
		for _, key := range tx.keys(nil) {
			value, err := tx.value(key)
			if err != nil {
				return nil, err
			}
			entries = append(entries, entry{key, value})
		}
		return entries, nil
	})
}

func TestOpen_KeepsCopyOfReleasedStore(t *testing.T) {
	for release, kept := range map[string]string{"both": "state.bak-1", "e39943f6": "state.bak-2"} {
		dir := copyFixture(t, release)
		want := rawEntries(t, filepath.Join(dir, "state"))
		openChecked(t, dir, "state")
		if diff := cmp.Diff(want, rawEntries(t, filepath.Join(dir, kept))); diff != "" {
			t.Error(diff)
		}
	}
}

//test:full
func TestOpen_ReleasedStoreAfterAKill(t *testing.T) {
	for _, release := range append(slices.Clip(releases), "both") {
		t.Run(release, func(t *testing.T) {
			dir := copyFixture(t, release)
			checkEveryKill(t, rawEntries(t, filepath.Join(dir, "state")), "")
			checkEveryKill(t, nil, filepath.Join(dir, "members"))
		})
	}
}

func TestOpen_ReleasedMirror(t *testing.T) {
	for release, wanted := range map[string]func(string) bool{
		"999400e":  func(line string) bool { return strings.HasPrefix(line, "Record.") },
		"07e4518":  oldMirrorField,
		"eca60df":  oldMirrorField,
		"829dfe29": oldMirrorField,
		"09c29e16": oldMirrorField,
		"6018cfc7": oldMirrorField,
		"e39943f6": oldMirrorField,
	} {
		t.Run(release, func(t *testing.T) {
			dir := copyFixture(t, release)
			compareFields(t, openChecked(t, dir, "empty"), dir, wanted)
		})
	}
}

func TestReadBackup_Released(t *testing.T) {
	for _, release := range []string{"07e4518", "eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6"} {
		t.Run(release, func(t *testing.T) {
			dir := copyFixture(t, release)
			file, err := os.ReadFile(filepath.Join(dir, "backup"))
			if err != nil {
				t.Fatal(err)
			}
			backup, err := ReadBackup(file)
			if err != nil || string(backup.Identity) != "identity" {
				t.Fatalf("identity = %q, %v", backup.Identity, err)
			}
			restored := t.TempDir()
			if err := backup.Restore(filepath.Join(restored, "members")); err != nil {
				t.Fatal(err)
			}
			compareFields(t, openChecked(t, restored, "state"), dir, oldMirrorField)
		})
	}
}

func TestOpen_StoreWrittenByBothReleases(t *testing.T) {
	s := openChecked(t, copyFixture(t, "both"), "state")
	type summary struct {
		State     RunState
		WireBytes int64
		AsOf      time.Time
	}
	want := map[uint64]summary{
		1: {State: Sending},
		2: {State: Sending},
		3: {State: Done, WireBytes: 629},   // rewritten as a time in 1970
		4: {State: Done, WireBytes: 200e9}, // rewritten as a time in 8307
		5: {State: Done, WireBytes: 400e9},
		6: {State: Done, AsOf: noon},
		7: {State: Done, AsOf: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)},
	}
	got := map[uint64]summary{}
	for _, run := range mustRead(t, s, listRuns(RunFilter{Task: "photos"})) {
		got[run.Number] = summary{run.State, run.WireBytes, run.AsOf}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("runs (-want +got):\n%s", diff)
	}
	if invites := mustRead(t, s, (*Tx).Invites); len(invites) != 2 || invites[0].Number == invites[1].Number {
		t.Errorf("invites = %v, want two with different numbers", invites)
	}
	if rulings := mustRead(t, s, (*Tx).Rulings); len(rulings) != 1 || rulings[0].Ruling != certs.Approved {
		t.Errorf("rulings = %v, want only the later removal", rulings)
	}
}

func TestMigrateSchema1_LongHistoryWithCorruptRun(t *testing.T) {
	s := memory(t)
	count := int(s.db.MaxBatchCount()) + 1 // more than one transaction holds
	batch := s.db.NewWriteBatch()
	err := batch.Set(runKey(Send, certs.ID{}, "corrupt", 1), []byte("garbage"))
	for number := range uint64(count) {
		value := []byte{valueVersion, 0xa1, 0x18, 30, 7} // {30: 7}
		err = errors.Join(err, batch.Set(runKey(Send, certs.ID{}, "photos", number), value))
	}
	if err := errors.Join(err, batch.Flush(), migrateSchema1(s)); err != nil {
		t.Fatal(err)
	}
	runs, err := Read(s, listRuns(RunFilter{}))
	if !errors.As(err, new(*CorruptError)) {
		t.Errorf("the corrupt run is not reported: %v", err)
	}
	converted := slices.DeleteFunc(runs, func(r Run) bool { return r.WireBytes != 7 })
	if len(converted) != count {
		t.Errorf("converted %d of %d runs", len(converted), count)
	}
}
