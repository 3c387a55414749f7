package meshtest

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"

	"btrmesh/certs"
	"btrmesh/test/support/btrfstest"
)

// nextSeed returns a new seed. A test gets the same sequence in every run, and the name of a simulation's
// test includes the seed of the simulation.
func (f *Cluster) nextSeed() string { return fmt.Sprint(f.T.Name(), " ", f.seeds.Add(1)) }

// NewFake returns an empty pool that has the same UUIDs in every run of the test.
func (f *Cluster) NewFake(label string) *btrfstest.Fake {
	return btrfstest.NewSeededFake(label, f.nextSeed())
}

// NewIdentity returns a new key that is the same in every run of the test. It goes through a key file,
// because package certs offers no way to choose a key.
func (f *Cluster) NewIdentity() *certs.Identity {
	f.T.Helper()
	seed := sha256.Sum256([]byte(f.nextSeed()))
	key := ed25519.NewKeyFromSeed(seed[:])
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		f.T.Fatal(err)
	}
	id := certs.IDOf(ed25519.PublicKey(key[ed25519.SeedSize:]))
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Headers: map[string]string{"Appliance": id.String()}, Bytes: der})
	path := filepath.Join(f.T.TempDir(), "identity.key")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		f.T.Fatal(err)
	}
	identity, err := certs.LoadIdentity(path)
	if err != nil {
		f.T.Fatal(err)
	}
	return identity
}
