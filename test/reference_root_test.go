//go:build root

package test

import (
	"os"
	"path/filepath"
	"testing"

	"btrmesh/internal/vault/s3/s3test"
)

// mockServices replaces the outside services that examples name with servers on an appliance's loopback interface.
func (p *player) mockServices(a *appliance) {
	p.t.Helper()
	hooks, _ := a.serveNtfy()
	p.substitute("https://hooks.example.org", hooks)

	bucket := s3test.Start(p.t, s3test.Options{})
	a.forward(bucket.Location.Host)
	p.substitute("https://s3.example.org", "http://"+bucket.Location.Host)
	if err := os.WriteFile(filepath.Join(p.dir, "s3.env"), []byte(bucket.Credentials), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func TestReference_Examples(t *testing.T) {
	t.Parallel()
	for _, s := range readScripts(t, "reference/*") {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			p := newPlayer(t, s, program)
			p.mockServices(p.host("nas-a"))
			p.play()
		})
	}
}

// The demo runs alone, because its mount namespace would keep the disks of other tests mounted.
func TestReference_Demo(t *testing.T) {
	newPlayer(t, readScripts(t, "demo")[0], program).play()
}
