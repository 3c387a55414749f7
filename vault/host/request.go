package host

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
)

var errBadRequest = errors.New("bad request")

// target is what the URL of a request names: the repository, the files of a kind, or one file.
type target struct {
	file   backend.Handle // its Kind is empty for the repository
	isFile bool
	asOf   time.Time // zero for the present
}

// parseTarget accepts only the paths of a repository, so that no other name ever reaches the file system.
func parseTarget(u *url.URL) (t target, err error) {
	if text := u.Query().Get(rest.ParamAsOf); text != "" {
		t.asOf, err = time.Parse(time.RFC3339Nano, text)
		if err != nil || t.asOf.IsZero() {
			return target{}, fmt.Errorf("%w: invalid time", errBadRequest)
		}
	}
	kind, name, hasName := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	t.file = backend.Handle{Kind: backend.Kind(kind), Name: name}
	isConfig := t.file.Kind == backend.Config
	_, isKind := maxSizes[t.file.Kind]
	switch {
	case u.Path == "/", isKind && !isConfig && hasName && name == "":
		return t, nil
	case isConfig && !hasName, isKind && !isConfig && isHash(name):
		t.isFile = true
		return t, nil
	}
	return target{}, fmt.Errorf("%w: a vault has no such path", errBadRequest)
}

func isHash(name string) bool {
	const digits = 64
	return len(name) == digits && strings.Trim(name, "0123456789abcdef") == ""
}

// parseRange returns the bytes that a Range header selects in a file. An empty header selects all.
func parseRange(header string, size int64) (offset, length int64, err error) {
	if header == "" {
		return 0, size, nil
	}
	bounds, isBytes := strings.CutPrefix(header, "bytes=")
	firstText, lastText, _ := strings.Cut(bounds, "-")
	first, firstErr := strconv.ParseUint(firstText, 10, 63)
	last, lastErr := strconv.ParseUint(cmp.Or(lastText, strconv.FormatInt(math.MaxInt64, 10)), 10, 63)
	switch {
	case !isBytes || firstErr != nil || lastErr != nil || last < first:
		return 0, 0, fmt.Errorf("%w: invalid range", errBadRequest)
	case int64(first) >= size:
		return 0, 0, io.ErrUnexpectedEOF
	}
	return int64(first), min(int64(last), size-1) - int64(first) + 1, nil
}
