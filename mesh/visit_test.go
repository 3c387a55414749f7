package mesh_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

func visitVault(m *meshtest.Member, v meshtest.Vault) (*places.Visit, func()) {
	key, err := recoverykey.Parse(v.Key)
	m.Check(err)
	visit, end, err := m.Daemon.Services.Holders.Visit(m.Ctx(), vaultpool.Request{Location: vaultpool.Location(v.Dir), Key: key})
	m.Check(err)
	return visit, end
}

// fetchOldest fetches the first snapshot of photos, and checks its files.
func fetchOldest(m *meshtest.Member, visit *places.Visit) (err error) {
	photos := visit.Replicas(m.Ctx()).Items[0]
	oldest := visit.Snapshots(m.Ctx(), photos).Items[0]
	err = errors.New("no pool")
	m.Daemon.Services.Holders.Pools.Each(m.Ctx(), func(pool *pools.Pool) error {
		order := places.Order{Replica: photos, Name: oldest.Name, Origin: oldest.Origin, Into: pool}
		err = visit.Fetch(m.Ctx(), order, func(got receive.Received) error {
			files, err := m.Fake.FilesOf(got.UUID)
			if !maps.Equal(files, map[string]string{"one": "good", "dir/deep": "good"}) {
				m.T.Errorf("fetched %q", files)
			}
			return err
		})
		return nil
	})
	return err
}

func TestVisit_ChangesNothing(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Pin("photos@nas-a", 0)
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{spare, a} {
			vault, state := meshtest.FilesIn(a.T, v.Dir), meshtest.FilesIn(a.T, m.StateDir)
			visit, end := visitVault(m, v)
			replicas := visit.Replicas(m.Ctx())
			if len(replicas.Items) != 2 || len(replicas.Gaps) > 0 || visit.Name != "usb" || visit.Owner != a.Name {
				a.T.Fatalf("%s found %+v in vault %s of %s", m.Name, replicas, visit.Name, visit.Owner)
			}
			photos := replicas.Items[0]
			if photos.Guessed || photos.Task.Name != "photos-usb" || photos.Policy == nil {
				a.T.Errorf("the replica lacks its task or policy: %+v", photos)
			}
			if len(visit.Snapshots(m.Ctx(), photos).Items[0].Pins) == 0 {
				a.T.Error("the snapshot lacks its pin")
			}
			if size, err := visit.Size(m.Ctx(), photos, photos.Copy.Snapshot); err != nil || size == 0 {
				a.T.Errorf("its size is %d, %v", size, err)
			}
			m.Check(fetchOldest(m, visit))
			end()
			if !maps.Equal(vault, meshtest.FilesIn(a.T, v.Dir)) || !maps.Equal(state, meshtest.FilesIn(a.T, m.StateDir)) {
				a.T.Errorf("the visit of %s has changed the vault or the state directory", m.Name)
			}
		}
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
	})
}

func TestVisit_LeavesNothingAfterAKill(t *testing.T) {
	meshtest.WithVault(t, func(_, spare *meshtest.Member, v meshtest.Vault) {
		visit, end := visitVault(spare, v)
		defer end()
		spare.Check(spare.Volume.Claim(spare.Me.String()))
		spare.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: btrfstest.ErrCrashed, Late: true})
		if fetchOldest(spare, visit) == nil {
			spare.T.Fatal("the fetch was not interrupted")
		}
		if listed, err := spare.Replicas(spare.Ctx(), control.Where{}); err != nil || len(listed) > 0 {
			spare.T.Errorf("the replicas are %+v, %v", listed, err)
		}
		spare.Halt()
		spare.Start()
		time.Sleep(time.Minute)
		left, err := spare.Fake.Replicas(spare.Ctx())
		spare.Check(err)
		if files := meshtest.FilesIn(spare.T, filepath.Join(spare.StateDir, "vaults")); len(left)+len(files) > 0 {
			spare.T.Errorf("%d replicas and %d files are left", len(left), len(files))
		}
	})
}

func TestVisit_TellsADeletedSnapshotFromDamage(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Halt()
		visit, end := visitVault(spare, v)
		defer end()
		spare.Check(os.RemoveAll(filepath.Join(v.Dir, "data")))
		if err := fetchOldest(spare, visit); !errors.Is(err, places.ErrUnreadable) {
			a.T.Errorf("without its data: %v", err)
		}
		spare.Check(os.RemoveAll(filepath.Join(v.Dir, "snapshots")))
		if err := fetchOldest(spare, visit); !errors.Is(err, places.ErrNoSnapshot) || errors.Is(err, places.ErrUnreadable) {
			a.T.Errorf("without its file: %v", err)
		}
	})
}
