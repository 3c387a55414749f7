package backend

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// fileName matches the part of a path that differs in each attempt. Failures are grouped by their text.
var fileName = regexp.MustCompile(`(/[0-9a-f]{2})?/[0-9a-f]{64}(` + tempMarker + `\w+)?`)

// ExplainChange returns the error of a change to a repository. It replaces ErrUnavailable with ErrRefused if the storage
// can still be read, because many servers answer in the same way when they are read-only, over a quota or broken.
func ExplainChange(ctx context.Context, storage Backend, failure error) error {
	const timeout = 15 * time.Second
	if !errors.Is(failure, ErrUnavailable) {
		return failure
	}
	ctx, cancel := context.WithTimeout(LimitPatience(ctx, 0), timeout)
	defer cancel()
	if isReadable := storage.Load(ctx, Handle{Kind: Config}, 0, make([]byte, 1)) == nil; !isReadable {
		return failure
	}
	reason := strings.Replace(failure.Error(), ErrUnavailable.Error()+": ", "", 1)
	return fmt.Errorf("%w: %s", ErrRefused, fileName.ReplaceAllString(reason, ""))
}
