package ownersim

import (
	"os"
	"path/filepath"
	"time"
)

// This file has the accidents of a vault.

// probeTime is how long a daemon may take to notice that the disk of a vault has come or gone.
const probeTime = 31 * time.Second

// plugVault attaches or detaches the disk of a vault. Nothing may be written to its empty mount point.
func (s *sim) plugVault(n *node, attached bool) bool {
	v := n.vault
	if v == nil || v.unplugged != attached || s.outsider != nil {
		return false
	}
	s.note(n, "attach the disk of the vault: %t", attached)
	from := v.dir()
	v.unplugged = !attached
	if attached {
		s.must(os.Remove(v.mountPoint))
	}
	s.must(os.Rename(from, v.dir()))
	if !attached {
		s.must(os.Mkdir(v.mountPoint, 0o700))
	}
	s.sleep(probeTime)
	return true
}

// reachableVault returns the vault of the episode's appliance.
func (s *sim) reachableVault() (*vault, bool) {
	return s.at.vault, s.at.vault != nil && !s.at.vault.unplugged
}

// pickVaultFiles returns one or all files of a random kind. Their names are random, so a seed does not determine the one.
func (s *sim) pickVaultFiles(v *vault) []string {
	pattern, _ := pick(s, []string{"data/*/*", "data/*/*", "index/*", "snapshots/*"})
	paths, err := filepath.Glob(filepath.Join(v.dir(), pattern))
	s.must(err)
	if s.oneIn(2) {
		paths = paths[:min(1, len(paths))]
	}
	s.note(s.at, "choose %d of the vault's files %s", len(paths), pattern)
	return paths
}

func (s *sim) deleteVaultFiles() bool {
	v, ok := s.reachableVault()
	if !ok {
		return false
	}
	paths := s.pickVaultFiles(v)
	s.note(s.at, "delete them")
	for _, path := range paths {
		s.must(os.Remove(path))
	}
	s.noteHarm(v)
	s.discoverHarm(v)
	return true
}

// alterVaultFiles flips a bit in files. The daily check reads only a sample, so the owner asks for a full one.
func (s *sim) alterVaultFiles() bool {
	v, ok := s.reachableVault()
	if !ok {
		return false
	}
	paths := s.pickVaultFiles(v)
	s.note(s.at, "alter them")
	position := s.random.Float64()
	for _, path := range paths {
		data, err := os.ReadFile(path)
		s.must(err)
		data[int(position*float64(len(data)))] ^= 1
		s.must(os.WriteFile(path, data, 0o600))
	}
	s.noteHarm(v)
	return s.try(s.at, "vault", "check", v.name, "--read-data")
}

// rollBackVault replaces the vault with a copy from before a run.
func (s *sim) rollBackVault() bool {
	v, ok := s.reachableVault()
	if !ok {
		return false
	}
	s.settle()
	older := filepath.Join(s.t.TempDir(), "older")
	s.must(os.CopyFS(older, os.DirFS(v.dir())))
	s.update()
	s.settle()
	s.note(s.at, "replace the vault with an older copy")
	s.must(os.RemoveAll(v.dir()))
	s.must(os.Rename(older, v.dir()))
	s.noteHarm(v)
	// Until the daemon reads the vault again, it takes the lost snapshots for the common ones.
	for _, head := range s.inVault(s.at).heads() {
		s.released[head.Origin()] = true
	}
	s.discoverHarm(v)
	return true
}

// noteHarm tells the oracle that the snapshots which the vault has just lost are not the daemon's fault.
func (s *sim) noteHarm(v *vault) {
	v.harmed = true
	v.listing = ""
	left := s.readVault(s.at, s.disks)
	for _, old := range s.inVault(s.at) {
		if now, exists := left.find(old.UUID); !exists || now.corrupt {
			delete(s.guarded, old.content)
			s.suspect[old.UUID] = true
		}
	}
	s.disks = filter(s.disks, func(old volume) bool {
		_, exists := left.find(old.UUID)
		return exists || !old.isVault()
	})
	s.observe()
}

// discoverHarm lets the owner or the daily check find missing files. Until then, the status may be wrong, and a run
// may build on the damage.
func (s *sim) discoverHarm(v *vault) {
	if s.oneIn(2) && s.update() {
		s.sleep(time.Second)
		s.observe()
	}
	if !s.Virtual || s.oneIn(2) {
		s.try(s.at, "vault", "check", v.name)
		return
	}
	s.stopFor(day + time.Minute)
}
