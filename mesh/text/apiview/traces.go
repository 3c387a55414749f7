package apiview

import (
	"os/user"
	"strconv"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// Traces renders where a mass change happened. isLocal means that the share's user IDs are those of this machine.
func Traces(t model.Traces, isLocal bool) *control.Traces {
	shown := &control.Traces{Folder: shell.EscapePath(t.Folder), Confined: t.IsConfined}
	for _, example := range t.Examples {
		if example != "" {
			shown.Examples = append(shown.Examples, shell.EscapePath(example))
		}
	}
	if len(shown.Examples) > 0 {
		shown.Owner = accountName(t.Owner, isLocal)
	}
	return shown
}

func accountName(uid uint32, isLocal bool) string {
	number := strconv.FormatUint(uint64(uid), 10)
	if isLocal {
		if account, err := user.LookupId(number); err == nil {
			return account.Username
		}
	}
	return "user " + number
}
