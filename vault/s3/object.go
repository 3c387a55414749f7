package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"

	"btrmesh/vault/backend"

	"github.com/minio/minio-go/v7"
)

// object identifies an object of the vault.
type object struct {
	path    string // relative to the prefix
	version string // empty for the current version
}

var errWrongRange = errors.New("the server did not send the requested range")

// put uploads an object and returns its version ID.
//
// Content-MD5 is the only checksum that all servers accept, and Object Lock requires it. The signature covers that
// header, so the payload needs no second pass with SHA-256.
func (b *Bucket) put(ctx context.Context, path string, content []byte) (version string, err error) {
	sum := md5.Sum(content)
	checksum := base64.StdEncoding.EncodeToString(sum[:])
	options := minio.PutObjectOptions{DisableContentSha256: true}
	if strings.HasPrefix(path, string(backend.Pack)+"/") { // cheaper classes bill small and short-lived files dearly
		options.StorageClass = b.credentials.reveal().storageClass
	}
	err = b.do(ctx, "upload "+path, func(ctx context.Context) error {
		body := bytes.NewReader(content)
		info, err := b.client.PutObject(ctx, b.location.Bucket, b.location.key(path), body, body.Size(), checksum, "", options)
		version = info.VersionID
		return err
	})
	return version, err
}

// read fills buf. After a lost connection, it continues where the body ended.
func (b *Bucket) read(ctx context.Context, o object, offset int64, buf []byte) error {
	if len(buf) == 0 {
		_, err := b.stat(ctx, o)
		return err
	}
	return b.do(ctx, "download "+o.path, func(ctx context.Context) error {
		body, info, err := b.open(ctx, o, offset, int64(len(buf)))
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		if info.Size-offset < int64(len(buf)) {
			return errTooShort
		}
		n, err := io.ReadFull(body, buf)
		offset += int64(n)
		buf = buf[n:]
		return err
	})
}

// stat describes an object. It downloads one byte, because the reply to HEAD has no error code: it could not tell a
// missing file from a missing bucket, or expired credentials from a wrong clock.
func (b *Bucket) stat(ctx context.Context, o object) (minio.ObjectInfo, error) {
	var info minio.ObjectInfo
	err := b.do(ctx, "read the vault's file "+o.path, func(ctx context.Context) error {
		body, found, err := b.open(ctx, o, 0, 1)
		if errors.Is(err, errTooShort) {
			return nil // the file is empty
		}
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		info = found
		_, err = io.CopyN(io.Discard, body, min(info.Size, 1)) // keeps the connection usable
		return err
	})
	return info, err
}

// open requests a range. The returned size is that of the whole object.
func (b *Bucket) open(ctx context.Context, o object, offset, length int64) (io.ReadCloser, minio.ObjectInfo, error) {
	options := minio.GetObjectOptions{VersionID: o.version}
	options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+length-1))
	body, info, header, err := b.client.GetObject(ctx, b.location.Bucket, b.location.key(o.path), options)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil, minio.ObjectInfo{}, errTooShort
	}
	if err != nil {
		return nil, minio.ObjectInfo{}, err
	}
	var first, last int64
	if contentRange := header.Get("Content-Range"); contentRange != "" {
		_, err = fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &info.Size)
	}
	if err != nil || first != offset || info.Size < 0 {
		_ = body.Close()
		return nil, minio.ObjectInfo{}, errWrongRange
	}
	return body, info, nil
}

func (b *Bucket) remove(ctx context.Context, path string, options minio.RemoveObjectOptions) error {
	err := b.do(ctx, "delete "+path, func(ctx context.Context) error {
		return b.client.RemoveObject(ctx, b.location.Bucket, b.location.key(path), options)
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
