package s3

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/vault/backend"
)

// scope selects the entries of a listing.
type scope int

const (
	currentObjects scope = iota
	allVersions          // including delete markers
)

var (
	errNotAListing  = errors.New("the reply is not a listing")
	errRepeatedPage = errors.New("the listing repeats a page")
)

// list visits the files of a kind. It returns nil only after the last page.
func (b *Bucket) list(ctx context.Context, kind backend.Kind, entries scope, visit func(backend.Handle, minio.ObjectInfo) error) error {
	options := minio.ListObjectsOptions{Prefix: b.location.key(string(kind)), Recursive: true, WithVersions: entries == allVersions}
	if kind != backend.Config {
		options.Prefix += "/"
	}
	listing, x := b.newExchange(ctx)
	x.pages = &pager{patience: b.patience, seen: map[[sha256.Size]byte]bool{}}
	for info := range b.client.ListObjectsIter(listing, b.location.Bucket, options) {
		if ctx.Err() != nil {
			break
		}
		if info.Err != nil {
			return fmt.Errorf("list %s: %w", kind, b.explain(info.Err, x))
		}
		h, ok := b.handleOf(kind, info.Key)
		if !ok {
			continue
		}
		if err := visit(h, info); err != nil {
			return err
		}
	}
	// After a cancellation, minio-go ends the sequence without an error.
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("list %s: %w", kind, err)
	}
	return nil
}

// handleOf returns the file that a key names, or false if the key is foreign to the vault.
func (b *Bucket) handleOf(kind backend.Kind, key string) (backend.Handle, bool) {
	h := backend.Handle{Kind: kind}
	if kind != backend.Config {
		h.Name = path.Base(key)
		id, err := hex.DecodeString(h.Name)
		if err != nil || len(id) != sha256.Size {
			return backend.Handle{}, false
		}
	}
	return h, key == b.location.key(h.Path())
}

// pager retries and checks the pages of one listing. It works below minio-go, which cannot resume a listing at a page.
type pager struct {
	patience time.Duration
	seen     map[[sha256.Size]byte]bool // hashes of the queries so far
}

func (p *pager) fetch(x *exchange, connections http.RoundTripper, request *http.Request) (*http.Response, error) {
	query := sha256.Sum256([]byte(request.URL.RawQuery))
	if p.seen[query] {
		return nil, errRepeatedPage
	}
	p.seen[query] = true
	pauses := backend.Backoff{Patience: min(p.patience, maxClockSkew/2)} // the signature of the request must not expire
	for {
		response, err := x.send(connections, request)
		if err == nil && response.StatusCode == http.StatusOK && !request.URL.Query().Has("location") {
			err = checkPage(response)
		}
		isTemporary := errors.Is(err, errNotAListing) || isTemporaryNetworkError(x.networkErr) ||
			(err == nil && isTemporaryStatus(response.StatusCode)) || x.isThrottled()
		if isTemporary && pauses.Wait(request.Context()) {
			continue
		}
		if err != nil {
			return nil, err
		}
		return response, nil
	}
}

// isThrottled reports whether the latest reply asks for fewer requests.
func (x *exchange) isThrottled() bool {
	var reply minio.ErrorResponse
	return x.hasS3Error && xml.Unmarshal(x.document, &reply) == nil && asksForFewerRequests(reply.Code)
}

// checkPage rejects other documents, such as a proxy's error page, which minio-go would take for an empty last page.
func checkPage(response *http.Response) error {
	document, err := readDocument(response)
	if err != nil {
		return err
	}
	root := rootElement(document)
	isComplete := bytes.HasSuffix(bytes.TrimSpace(document), []byte(root+">"))
	if !strings.HasPrefix(root, "List") || !isComplete {
		return errNotAListing
	}
	return nil
}

// rootElement returns the name of the first element of an XML document, or "".
func rootElement(document []byte) string {
	decoder := xml.NewDecoder(bytes.NewReader(document))
	for {
		token, err := decoder.RawToken()
		if err != nil {
			return ""
		}
		if element, ok := token.(xml.StartElement); ok {
			return element.Name.Local
		}
	}
}
