package repo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Anyone who controls the storage can add key files, so Open limits its effort.
const (
	maxKeyFiles = 64
	maxKeyWork  = 1 << 25 // in the unit of format.KeyFile.Work; about twenty of restic's keys
)

// Create makes a new repository. The password must be a generated key, because it is barely stretched.
// An interrupted call can be repeated. Once the config is stored, the error is ErrExists and Open succeeds.
func Create(ctx context.Context, store backend.Backend, password string, options Options) (*Repository, error) {
	if password == "" {
		return nil, errors.New("the key is empty")
	}
	if err := clearForCreate(ctx, store); err != nil {
		return nil, err
	}
	key, err := format.NewKey()
	if err != nil {
		return nil, err
	}
	config, err := format.NewConfig()
	if err != nil {
		return nil, err
	}
	var id identity
	id.KeyFile, err = format.EncodeKeyFile(key, password, options.now())
	if err != nil {
		return nil, err
	}
	id.Config, err = format.EncodeConfig(key, config)
	if err != nil {
		return nil, err
	}
	if _, err := saveFile(ctx, store, backend.Key, id.KeyFile); err != nil {
		return nil, err
	}
	if err := store.Save(ctx, configHandle, id.Config); err != nil {
		return nil, fmt.Errorf("write config: %w", err)
	}
	return newRepository(store, id, password, key, config, options), nil
}

// clearForCreate deletes the key files of an interrupted Create, which would make restic pick the wrong master key.
// It refuses a repository that has only lost its config.
func clearForCreate(ctx context.Context, store backend.Backend) error {
	found, err := exists(ctx, store, configHandle)
	if err != nil {
		return err
	}
	if found {
		return ErrExists
	}
	for _, kind := range []backend.Kind{backend.Snapshot, backend.Index, backend.Pack} {
		files, err := list(ctx, store, kind)
		if err != nil {
			return err
		}
		if len(files) > 0 {
			return fmt.Errorf("%w, though its config file is missing", ErrExists)
		}
	}
	keys, err := list(ctx, store, backend.Key)
	if err != nil {
		return err
	}
	for id := range keys {
		if err := removeFile(ctx, store, handle(backend.Key, id)); err != nil {
			return err
		}
	}
	return nil
}

// Open opens a repository. It writes nothing to the storage. If the storage has lost either the config or the key
// file, Open uses the cached copy, so that Repair can restore it.
func Open(ctx context.Context, store backend.Backend, password string, options Options) (*Repository, error) {
	for _, id := range cachedIdentities(options.CacheDir) {
		key, config, err := id.unlock(password)
		if err != nil {
			continue
		}
		configIntact, err := id.confirm(ctx, store)
		if err == nil {
			r := newRepository(store, id, password, key, config, options)
			r.rounds.isPrepared = configIntact && options.Visitor
			return r, nil
		}
		if !errors.Is(err, ErrOtherRepository) {
			return nil, err
		}
	}
	return openStored(ctx, store, password, options)
}

func openStored(ctx context.Context, store backend.Backend, password string, options Options) (*Repository, error) {
	ctx, cancel := context.WithCancel(ctx)
	var keyFiles [][]byte
	var keys errgroup.Group
	defer keys.Wait() //nolint:errcheck // checked below, unless the config has failed
	defer cancel()
	keys.Go(func() (err error) {
		keyFiles, err = loadKeyFiles(ctx, store)
		return err
	})
	configFile, err := loadUnlisted(ctx, store, configHandle)
	if isMissing(err) {
		return nil, ErrNoRepository
	}
	if err != nil {
		return nil, err
	}
	if err := keys.Wait(); err != nil {
		return nil, err
	}
	if len(keyFiles) == 0 {
		return nil, fmt.Errorf("%w: it has no readable key file", ErrDamaged)
	}
	failure := ErrWrongKey
	for _, keyFile := range keyFiles {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		id := identity{Config: configFile, KeyFile: keyFile}
		key, config, err := id.unlock(password)
		if err == nil {
			r := newRepository(store, id, password, key, config, options)
			r.rounds.isPrepared = options.Visitor
			return r, nil
		}
		if !errors.Is(err, ErrWrongKey) {
			failure = err
		}
	}
	return nil, failure
}

// loadKeyFiles returns the readable key files that fit the limits, cheapest first.
func loadKeyFiles(ctx context.Context, store backend.Backend) ([][]byte, error) {
	listed, err := list(ctx, store, backend.Key)
	if err != nil {
		return nil, err
	}
	if len(listed) > maxKeyFiles {
		return nil, fmt.Errorf("the repository has %d key files; the limit is %d", len(listed), maxKeyFiles)
	}
	type candidate struct {
		content []byte
		work    int64
	}
	var candidates []candidate
	for _, id := range listed.sorted() {
		content, err := loadFile(ctx, store, handle(backend.Key, id), listed[id])
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if file, err := format.ParseKeyFile(content); err == nil {
			candidates = append(candidates, candidate{content: content, work: file.Work()})
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.work, b.work) })
	var keyFiles [][]byte
	var work int64
	for _, c := range candidates {
		work += c.work
		if work <= maxKeyWork {
			keyFiles = append(keyFiles, c.content)
		}
	}
	return keyFiles, nil
}
