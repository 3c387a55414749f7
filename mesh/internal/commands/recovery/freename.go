package recovery

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

// maxNameTries limits the search for an unused name.
const maxNameTries = 1000

// shareExists returns the error for a name that is taken. Its hints use names that are not.
func shareExists(ctx context.Context, pool *pools.Pool, name string) error {
	aside := name + ".old"
	if !isUnused(ctx, pool, aside) {
		aside = numbered(ctx, pool, aside)
	}
	return fail.ShareExists(pool.Name, name, pool.Path+"/"+name, pool.Path+"/"+aside, numbered(ctx, pool, name))
}

// withoutOtherName adapts an error of shareExists to a command that has no --as. The hint moves to the command
// instead, unless that is empty.
func withoutOtherName(err error, instead string) error {
	e, isKnown := errors.AsType[*control.Error](err)
	if !isKnown || e.Code != control.CodeShareExists {
		return err
	}
	adapted := *e
	adapted.Hints = nil
	for _, hint := range e.Hints {
		switch {
		case !strings.HasPrefix(hint, "--as "):
			adapted.Hints = append(adapted.Hints, hint)
		case instead != "":
			adapted.Hints = append(adapted.Hints, instead+" "+hint)
		}
	}
	return &adapted
}

// numbered returns the first unused one of name-2, name-3 and so on.
func numbered(ctx context.Context, pool *pools.Pool, name string) string {
	n := 2
	for n < maxNameTries && !isUnused(ctx, pool, name+"-"+strconv.Itoa(n)) {
		n++
	}
	return name + "-" + strconv.Itoa(n)
}

func isUnused(ctx context.Context, pool *pools.Pool, name string) bool {
	_, err := pool.Share(ctx, name)
	return errors.Is(err, fs.ErrNotExist)
}
