package main

import (
	"os"
	"path"

	"btrmesh/internal/fail"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
)

// checkNameOnRockstor applies Rockstor's rules to the absolute path of a share that is restored without the daemon.
func checkNameOnRockstor(share string) error {
	if !rockstor.IsInstalled() {
		return nil
	}
	table, err := mounts.Read()
	if err != nil {
		return err
	}
	dir, name := path.Split(share)
	names := rockstor.NamespaceOf(table, table.Locate(path.Clean(dir)), func(pool string) []string { return rockstor.Subvolumes(table, pool) })
	if names.Accepts(name) {
		return nil
	}
	free := dir + names.Pick(name, func(candidate string) bool {
		_, err := os.Lstat(dir + candidate)
		return err != nil
	})
	if holder, isTaken := names.Holder(name); isTaken {
		return fail.NameTakenOnRockstor(name, holder, free)
	}
	return fail.NameUnreadableOnRockstor(name, free)
}
