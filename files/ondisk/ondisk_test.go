package ondisk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newVault(t *testing.T, dir, password string) format.ID {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	storage := backend.NewDir(dir)
	must(t, storage.Prepare())
	r, err := repo.Create(t.Context(), storage, password, repo.Options{})
	must(t, err)
	must(t, r.Close())
	return r.ID()
}

func TestInspect_IdentifiesVaultsByKey(t *testing.T) {
	disk := t.TempDir()
	newVault(t, disk+"/vault", "theirs")
	beside := newVault(t, disk+"/another", "first")
	deep := newVault(t, disk+"/backups/nas", "second")
	found, err := Inspect(t.Context(), disk, Known{Password: "first"}, Known{Password: "second", Dir: "/media/old/backups/nas"})
	must(t, err)
	if want := []string{disk + "/vault", disk + "/another", disk + "/backups/nas"}; !slices.Equal(found.Dirs(), want) {
		t.Fatalf("found %q, want %q", found.Dirs(), want)
	}
	if v := found.Vaults; !v[0].IsForeign() || v[1].ID != beside || v[2].ID != deep {
		t.Errorf("the vaults are %+v", v)
	}
}

func TestContents_Source(t *testing.T) {
	for name, c := range map[string]struct {
		vaults         []string
		isPool, hasKey bool
		want           Source
	}{
		"empty":                {want: Nothing},
		"a vault itself":       {vaults: []string{"."}, want: FromVault},
		"a disk with a vault":  {vaults: []string{"vault"}, want: FromVault},
		"a shared disk":        {vaults: []string{"vault", "vault-nas-b"}, want: SeveralVaults},
		"a pool with a vault":  {vaults: []string{"vault"}, isPool: true, want: FromPool},
		"the same, with a key": {vaults: []string{"vault"}, isPool: true, hasKey: true, want: FromVault},
		"a pool, with a key":   {isPool: true, hasKey: true, want: FromPool},
	} {
		dir := t.TempDir()
		for _, vault := range c.vaults {
			newVault(t, filepath.Join(dir, vault), "key")
		}
		if c.isPool {
			must(t, os.Mkdir(filepath.Join(dir, btrfs.DirName), 0o700))
		}
		found, err := Inspect(t.Context(), dir)
		if got := found.Source(c.hasKey); err != nil || got != c.want {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, c.want)
		}
	}
}
