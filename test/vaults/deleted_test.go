package vaults

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func TestVault_DamagedDeletedFileCostsNoOther(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.MustProtect(control.SetPolicy{Set: task.Patch{KeepTarget: new("last=1,daily=30")}})
		runs := 0
		run := func(files map[string]string) {
			runs++
			a.Write("photos", files)
			a.Write("photos", map[string]string{"one": fmt.Sprint(runs)})
			time.Sleep(2 * time.Second)
			a.WantSynced()
		}
		run(map[string]string{"intact": "still there"})
		run(map[string]string{"lost": meshtest.Blob(1, 100<<10)})
		a.Check(a.Fake.RemoveFile("photos", "intact"))
		a.Check(a.Fake.RemoveFile("photos", "lost"))
		for range 3 {
			run(nil)
		}
		packs := files(a.T, v, "data/*/*")
		must(a.T, os.Remove(packs[slices.IndexFunc(packs, func(pack string) bool {
			info, err := os.Stat(pack)
			return err == nil && info.Size() > 100<<10
		})]))

		const loss = "deleted files of photos"
		if end := checkVault(a, "usb", true); end.Error == nil || !strings.Contains(end.Error.Text(), loss) {
			a.T.Errorf("the check does not name the loss: %+v", end)
		}
		a.Halt()
		a.Start()
		for access, namesFiles := range map[control.Access]bool{control.Change: true, control.Read: false} {
			status, err := a.API.Status(control.WithAccess(a.Ctx(), access), control.StatusRequest{})
			a.Check(err)
			for _, shown := range []any{status.Warnings, status.Causes} {
				encoded, err := json.Marshal(shown)
				a.Check(err)
				text := string(encoded)
				if !strings.Contains(text, loss) || strings.Contains(text, "photos/lost") != namesFiles || strings.Contains(text, "photos/intact") {
					a.T.Errorf("with file names: %v, the status has %s", namesFiles, text)
				}
			}
		}
		if end := checkVault(a, "usb", true); end.Error != nil {
			a.T.Errorf("the check after the repair fails: %s", end.Error.Text())
		}
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/intact"}); err != nil || got != "still there" {
			a.T.Errorf("got %q, %v", got, err)
		}
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/lost"}); err == nil {
			a.T.Errorf("restored %d bytes of the lost file", len(got))
		}
	})
}
