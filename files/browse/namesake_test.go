package browse

import (
	"testing"

	"btrmesh/files/fileapi"
)

func TestRestoreCommandFor_NamesAnExistingDirectory(t *testing.T) {
	dir := t.TempDir()
	for name, to := range map[string]string{"old": dir + "/old", "gone/old": dir + "/"} {
		h := &history{share: Share{Dir: dir}, path: name}
		want := "sudo btrmesh restore tank:docs/" + name + " --to " + to
		if got := h.restoreCommandFor("tank:docs/"+name, fileapi.RestoreFile{}); got.String() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
