package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

func TestToldOf_NamesNoFile(t *testing.T) {
	const path = `letters/"my" divorce.pdf`
	for _, err := range []error{
		&btrfs.UnreadableError{Path: path},
		fmt.Errorf("read %q: %w", path, syscall.EACCES),
		fmt.Errorf("%q: %w", path, syscall.ENAMETOOLONG),
		&wire.Refusal{Code: wire.IO, Text: fmt.Sprintf("write %q: input/output error", path)},
		&wire.Refusal{Code: wire.IO, Text: `write "letters/my divorce.p`},
	} {
		failure := Explainer{Here: "nas-a", There: "nas-b", Task: state.Task{Name: "docs-nas-b", Share: "docs"}}.Explain(err)
		rec := state.Run{
			Code: failure.Code, Args: failure.Args,
			Task: "docs-nas-b",
		}
		told, jsonErr := json.Marshal(ToldOf(rec))
		_, toTarget := AbortOf(context.Background(), err)
		if jsonErr != nil || strings.Contains(string(told)+toTarget, "divorce") || strings.Contains(string(told), "error code") {
			t.Errorf("%v is told as %s, and to the target as %q (%v)", err, told, toTarget, jsonErr)
		}
		if text := ToldWithFileNames(rec).Text(); !strings.Contains(text, "divorce") {
			t.Errorf("an administrator reads %q", text)
		}
	}
}
