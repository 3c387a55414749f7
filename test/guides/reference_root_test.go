//go:build root

package guides

import (
	"os"
	"path/filepath"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
)

// mockServices replaces the outside services that examples name with servers on an appliance's loopback interface.
func mockServices(p *lab.Player, a *lab.Appliance) {
	p.T.Helper()
	hooks, _ := serveNtfy(a)
	p.Substitute("https://hooks.example.org", hooks)

	bucket := s3test.Start(p.T, s3test.Options{})
	a.Forward(bucket.Location.Host)
	p.Substitute("https://s3.example.org", "http://"+bucket.Location.Host)
	if err := os.WriteFile(filepath.Join(p.Dir, "s3.env"), []byte(bucket.Credentials), 0o600); err != nil {
		p.T.Fatal(err)
	}
}

//test:full
func TestReference_Examples(t *testing.T) {
	t.Parallel()
	for _, s := range lab.ReadScripts(t, "reference/*") {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			p := lab.NewPlayer(t, s, lab.Program(t))
			mockServices(p, p.Host("nas-a"))
			p.Play()
		})
	}
}

// The demo runs alone, because its mount namespace would keep the disks of other tests mounted.
//
//test:long
func TestReference_Demo(t *testing.T) {
	lab.NewPlayer(t, lab.ReadScripts(t, "demo")[0], lab.Program(t)).Play()
}
