package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"btrmesh/internal/durable"
)

// Errors returned by [LoadIdentity], wrapped with details or a suggested fix.
var (
	// ErrMode means that users other than the owner have access to the key file.
	ErrMode = errors.New("key file is accessible to other users")
	// ErrOwner means that the key file belongs to another user.
	ErrOwner = errors.New("key file belongs to another user")
	// ErrKeyFile means that the file is malformed or its key does not match its ID header.
	ErrKeyFile = errors.New("not a valid identity key")
)

const (
	pemType        = "PRIVATE KEY" // PKCS #8, RFC 7468 section 10
	pemID          = "Appliance"   // PEM header that holds the ID, to detect a corrupt key
	maxKeyFileSize = 4096          // bytes; a valid file has about 200
)

// CreateIdentity generates a key and stores it in a new file at path with mode 0600.
// The format is PEM-encoded PKCS #8 with the appliance ID in a header. The file and its
// directory are synced before CreateIdentity returns, and a crash never leaves a
// partial file at path. An existing file is never replaced; the error then wraps
// [fs.ErrExist].
func CreateIdentity(path string) (*Identity, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, fmt.Errorf("create identity: %w", err)
	}
	i, err := newIdentity(key)
	if err != nil {
		return nil, fmt.Errorf("create identity: %w", err)
	}
	text, err := encodeKey(i)
	if err != nil {
		return nil, fmt.Errorf("create identity: %w", err)
	}
	if err := storeNew(path, text); err != nil {
		return nil, fmt.Errorf("create identity: %w", err)
	}
	return i, nil
}

// LoadIdentity reads a key stored by [CreateIdentity]. The file must belong to the
// effective user of the process. The error wraps [fs.ErrNotExist], [ErrMode],
// [ErrOwner] or [ErrKeyFile].
func LoadIdentity(path string) (*Identity, error) {
	text, err := readPrivate(path)
	if err != nil {
		return nil, fmt.Errorf("load identity: %w", err)
	}
	i, err := decodeKey(text)
	if err != nil {
		return nil, fmt.Errorf("load identity: %s: %w", path, err)
	}
	return i, nil
}

// RestoreIdentity writes text, the contents of a file made by [CreateIdentity], to a
// new file at path. The error wraps [ErrKeyFile] if text is invalid and [fs.ErrExist]
// if path exists.
func RestoreIdentity(path string, text []byte) (*Identity, error) {
	i, err := decodeKey(text)
	if err == nil {
		err = storeNew(path, text)
	}
	if err != nil {
		return nil, fmt.Errorf("restore identity: %w", err)
	}
	return i, nil
}

func encodeKey(i *Identity) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(i.secrets.key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{
		Type: pemType, Headers: map[string]string{pemID: i.id.String()}, Bytes: der,
	}), nil
}

// decodeKey is the reverse of encodeKey and accepts nothing else. Its errors
// never quote the text.
func decodeKey(text []byte) (*Identity, error) {
	block, rest := pem.Decode(text)
	if block == nil || block.Type != pemType || len(bytes.TrimSpace(rest)) != 0 {
		return nil, fmt.Errorf("%w: expected exactly one %q PEM block", ErrKeyFile, pemType)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	key, ok := parsed.(ed25519.PrivateKey)
	if err != nil || !ok {
		return nil, fmt.Errorf("%w: not an Ed25519 key", ErrKeyFile)
	}
	i, err := newIdentity(key)
	if err != nil {
		return nil, err
	}
	if headerID, err := ParseID(block.Headers[pemID]); err != nil || headerID != i.id {
		return nil, fmt.Errorf("%w: the header does not match the key's ID %s", ErrKeyFile, i.id.Short())
	}
	return i, nil
}

// readPrivate reads a small file that must be accessible only to its owner.
func readPrivate(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if err := checkPrivate(path, info); err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(f, maxKeyFileSize+1))
	if err == nil && len(text) > maxKeyFileSize {
		err = fmt.Errorf("%s: %w: longer than %d bytes", path, ErrKeyFile, maxKeyFileSize)
	}
	return text, err
}

func checkPrivate(path string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s: %w: not a regular file", path, ErrKeyFile)
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 {
		return fmt.Errorf("%s: %w (mode %04o): chmod 600 %s", path, ErrMode, mode, path)
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int64(stat.Uid) != int64(os.Geteuid()) {
		return fmt.Errorf("%s: %w: chown %d %s", path, ErrOwner, os.Geteuid(), path)
	}
	return nil
}

// storeNew atomically creates a file at path without replacing an existing one. It
// writes and syncs a temporary file, then hard-links it into place.
func storeNew(path string, text []byte) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Link(f.Name(), path)
	}
	return errors.Join(err, os.Remove(f.Name()), durable.SyncDir(dir))
}
