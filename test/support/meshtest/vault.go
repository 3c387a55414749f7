package meshtest

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/recoverykey"
)

// WithBucket runs test on an appliance that protects a share in a vault called cloud. add is the request that added it.
func WithBucket(t *testing.T, options s3test.Options, test func(a, spare *Member, server *s3test.Fake, add control.AddVault)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		server := f.StartBucket(options)
		a := f.Nodes[0]
		a.NewShare("photos", map[string]string{"one": "good"})
		add := control.AddVault{Name: "cloud", Location: server.Location.String(), Credentials: server.Credentials, Key: recoverykey.New().Text()}
		_, err := a.AddVault(a.Ctx(), add)
		a.Check(err)
		a.MustProtect(HourlyTo("cloud"))
		test(a, f.Nodes[1], server, add)
	})
}

// Vault is a directory vault called usb.
type Vault struct {
	Dir string
	Key string
}

// MustAddVault adds a confirmed vault in a new directory.
func (m *Member) MustAddVault(name string) Vault {
	m.T.Helper()
	v := Vault{Dir: filepath.Join(m.T.TempDir(), "vault"), Key: recoverykey.New().Text()}
	_, err := m.AddVault(m.Ctx(), control.AddVault{Name: name, Location: v.Dir, Key: v.Key})
	m.Check(err)
	return v
}

func HourlyTo(targets ...string) control.SetPolicy {
	req := control.SetPolicy{To: targets}
	req.Set.EverySeconds = new(int64(3600))
	return req
}

// WithVault runs test on an appliance without peers that protects a share and its nested subvolume in a vault. spare is a
// new appliance.
func WithVault(t *testing.T, test func(a, spare *Member, v Vault)) {
	t.Helper()
	WithUncheckedCluster(t, 2, func(f *Cluster) {
		a := f.Nodes[0]
		a.NewShare("photos", map[string]string{"one": "good", "dir/deep": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		v := a.MustAddVault("usb")
		a.MustProtect(HourlyTo("usb"))
		test(a, f.Nodes[1], v)
	})
}

func (m *Member) Vault(name string) control.Vault {
	m.T.Helper()
	all, err := m.Vaults(m.Ctx(), control.None{})
	m.Check(err)
	i := slices.IndexFunc(all, func(v control.Vault) bool { return v.Name == name })
	if i < 0 {
		m.T.Fatalf("%s has no vault %s, only %+v", m.Name, name, all)
	}
	return all[i]
}

// FilesIn returns the contents of the files below a directory, by path.
func FilesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
