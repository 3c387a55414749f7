package vaultpool

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/vault/rest"
	"btrmesh/vault/s3"
)

// maxSearchedDirs limits the search of one file system for the directory of a server. It begins at the top.
const maxSearchedDirs = 2000

// findServedDirectory sets serverMount in Status if a REST or S3 server on this machine keeps the vault in a btrfs. The protocols
// name no file system, so it looks for the vault's files. It searches once, and afterwards only confirms the result.
func (v *Vault) findServedDirectory(ctx context.Context, keys []string) error {
	status := v.Status()
	isRealServer := v.State().Location.isOnServer() && v.set.Dial == nil
	if !isRealServer || len(keys) == 0 || (status.isSearched && status.serverMount == "") {
		return nil
	}
	roots := []string{status.serverMount}
	if !status.isSearched {
		var err error
		if roots, err = localServerRoots(ctx, v.State().Location); err != nil {
			return err
		}
	}
	found, err := v.searchRoots(ctx, roots, keys)
	if err != nil {
		return err
	}
	v.changeStatus(func(s *Status) {
		s.isSearched = true
		s.serverMount = found
	})
	return nil
}

func (v *Vault) searchRoots(ctx context.Context, roots, keys []string) (string, error) {
	if len(roots) == 0 {
		return "", nil
	}
	files := []string{filepath.Join("keys", keys[0])}
	snapshots, err := v.listSnapshotFiles(ctx) // an old copy of the vault lacks some
	if err != nil {
		return "", err
	}
	for id := range snapshots {
		files = append(files, filepath.Join("snapshots", id.String()))
	}
	for _, root := range roots {
		var found string
		err := v.set.MountAt(root).Run(ctx, func() error {
			found = findDirWith(root, files)
			return nil
		})
		if err == nil && found != "" { // the server has answered, so a mount that hangs is another one
			return found, nil
		}
	}
	return "", context.Cause(ctx)
}

// localServerRoots returns the mount points of btrfs if the server at a location has an address of this machine.
func localServerRoots(ctx context.Context, at Location) (roots []string, _ error) {
	host, err := serverName(at)
	if err != nil {
		return nil, err
	}
	isLocal, err := isThisMachine(ctx, host)
	if err != nil || !isLocal {
		return nil, err
	}
	table, err := mounts.Read()
	if err != nil {
		return nil, err
	}
	for _, m := range table {
		if m.Type == "btrfs" && !m.Automatic {
			roots = append(roots, m.Path)
		}
	}
	return roots, nil
}

// serverName returns the host of a REST or S3 server, without its port.
func serverName(at Location) (string, error) {
	if at.Kind() == InBucket {
		bucket, err := s3.ParseLocation(string(at))
		return (&url.URL{Host: bucket.Host}).Hostname(), err
	}
	server, err := rest.ParseLocation(string(at))
	if err != nil {
		return "", err
	}
	return server.Hostname(), nil
}

func isThisMachine(ctx context.Context, host string) (bool, error) {
	resolved, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return false, nil //nolint:nilerr // the server has answered, so only a proxy knows its name
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return false, fmt.Errorf("list the addresses of this machine: %w", err)
	}
	return slices.ContainsFunc(resolved, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") })
	}), nil
}

// findDirWith returns the shallowest directory below root that has all files, or "". It passes over those that cannot be read.
// MinIO stores a directory for each file, which counts too.
func findDirWith(root string, files []string) string {
	queue := []string{root}
	for i := 0; i < len(queue); i++ {
		isMissing := func(file string) bool {
			_, err := os.Lstat(filepath.Join(queue[i], file))
			return err != nil
		}
		if !slices.ContainsFunc(files, isMissing) {
			return queue[i]
		}
		if len(queue) >= maxSearchedDirs {
			continue
		}
		entries, _ := os.ReadDir(queue[i])
		for _, e := range entries {
			if e.IsDir() && e.Name() != btrfs.DirName && len(queue) < maxSearchedDirs {
				queue = append(queue, filepath.Join(queue[i], e.Name()))
			}
		}
	}
	return ""
}
