package repo

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	identityName    = "identity-v1"
	maxIdentitySize = 2 * (format.MaxConfigSize + format.MaxKeyFileSize)
)

// identity has the two stored files without which nothing else can be read. Either one identifies the repository.
type identity struct {
	Config  []byte `json:"config"`
	KeyFile []byte `json:"key_file"`
}

func cachedIdentities(cacheDir string) []identity {
	var found []identity
	for _, name := range (cache{dir: cacheDir}).names(".") {
		var id identity
		if json.Unmarshal(cache{dir: filepath.Join(cacheDir, name)}.read(identityName, maxIdentitySize), &id) == nil {
			found = append(found, id)
		}
	}
	return found
}

func (id identity) save(local cache) {
	content, err := json.Marshal(id)
	if err == nil && !bytes.Equal(content, local.read(identityName, maxIdentitySize)) {
		local.write(identityName, content)
	}
}

func (id identity) keyHandle() backend.Handle { return handle(backend.Key, format.Hash(id.KeyFile)) }

func (id identity) unlock(password string) (*format.Key, format.Config, error) {
	file, err := format.ParseKeyFile(id.KeyFile)
	if err != nil {
		return nil, format.Config{}, ErrWrongKey
	}
	key, err := file.Open(password)
	if err != nil {
		return nil, format.Config{}, ErrWrongKey
	}
	config, err := format.DecodeConfig(key, id.Config)
	if isDamage(err) {
		return nil, format.Config{}, fmt.Errorf("%w: read config: %w", ErrDamaged, err)
	}
	if err != nil {
		return nil, format.Config{}, err
	}
	return key, config, nil
}

// confirm fails unless the storage holds this repository. It usually takes one request.
func (id identity) confirm(ctx context.Context, store backend.Backend) (configIntact bool, err error) {
	stored, configErr := loadFile(ctx, store, configHandle, int64(len(id.Config)))
	if configErr != nil && !isDamage(configErr) {
		return false, configErr
	}
	if bytes.Equal(stored, id.Config) {
		return true, nil
	}
	hasOurKey, err := exists(ctx, store, id.keyHandle())
	switch {
	case err != nil:
		return false, err
	case hasOurKey:
		return false, nil
	case isMissing(configErr):
		return false, ErrNoRepository
	default:
		return false, ErrOtherRepository
	}
}

// files returns the content that the storage must have.
func (id identity) files() map[backend.Handle][]byte {
	return map[backend.Handle][]byte{configHandle: id.Config, id.keyHandle(): id.KeyFile}
}
