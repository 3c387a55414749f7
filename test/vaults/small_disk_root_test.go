//go:build root

package vaults

import (
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/vault/backend"
)

//test:full
func TestVault_DiskThatIsTooSmallForTheFirstCopy(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "16M")
	a := lab.New(t, "nas-a").Nodes[0]
	lab.WriteRandom(t, filepath.Join(a.Share("photos"), "file"), 20<<20)
	a.Start()
	for _, mode := range []string{"--dry-run", "--yes"} {
		preview, warnings, exit := a.Run("protect", "--to", disk, mode)
		if exit != 0 || !strings.Contains(preview, "does not fit into") || strings.Count(warnings, "too small for about 20.0 MiB") != 1 {
			t.Errorf("%s exits with %d:\n%s%s", mode, exit, preview, warnings)
		}
	}
	result, refusal, exit := a.Run("sync")
	if exit != problem.ExitTransfer || !strings.Contains(result+refusal, "the first copy of photos does not fit") {
		t.Errorf("sync exits with %d:\n%s%s", exit, result, refusal)
	}
	status, warnings, _ := a.Run("status", "--verbose")
	for _, useless := range []string{"vault prune", "--keep-target", "--when-full"} {
		if text := result + refusal + status + warnings; strings.Contains(text, useless) {
			t.Errorf("%s cannot help:\n%s", useless, text)
		}
	}
}

//test:full
func TestVault_ReportsTrueFiguresAfterARun(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "64M")
	a := lab.New(t, "nas-a").Nodes[0]
	video := filepath.Join(a.Share("photos"), "video")
	lab.WriteRandom(t, video, 6<<20)
	a.Start()
	a.Must("vault", "add", "usb", disk+"/vault", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")

	lab.WriteRandom(t, video, 6<<20)
	if result := a.Must("sync"); !strings.Contains(result, "6.0 MiB copied") {
		t.Errorf("after 6 MiB were replaced, sync says:\n%s", result)
	}
	free, _, err := backend.SpaceAt(disk)
	if err != nil {
		t.Fatal(err)
	}
	vaults := lab.Items[control.Vault](a, "vault", "list")
	if shown := *vaults[0].FreeBytes; shown > free+1<<20 {
		t.Errorf("the vault claims %d free bytes, but the disk has %d", shown, free)
	}
}
