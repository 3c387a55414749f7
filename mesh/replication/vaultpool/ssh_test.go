package vaultpool

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/internal/phrase"
	"btrmesh/vault/backend"
)

// A Synology answers each removal at a relative path with "no such file".
func TestExplainSSH_NamesThePathOfASynology(t *testing.T) {
	e := explainSSH(Request{Location: "sftp:backup@synology:vault"}, fmt.Errorf("test the storage: %w", backend.ErrStillListed))
	if facts := strings.Join(phrase.Strings(e.Facts), "\n"); !strings.Contains(facts, "sftp:USER@HOST:/SHARED-FOLDER/vault") {
		t.Errorf("the facts lack the remedy:\n%s", facts)
	}
}
