//go:build root

package receive_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// streamGenerator writes random valid streams. Unlike the kernel, it creates, writes,
// timestamps and renames entries in any order.
type streamGenerator struct {
	t       *testing.T
	rng     *rand.Rand
	encoder *encoder
	entries []genEntry // excludes the root
	serial  uint64
	canary  string // the target of every symlink
}

// genEntry is an entry in the generated tree.
type genEntry struct {
	path string
	kind sendstream.Type // the command that created it
}

func (e genEntry) isFile() bool   { return e.kind == sendstream.CmdMkfile }
func (e genEntry) isDir() bool    { return e.kind == sendstream.CmdMkdir }
func (e genEntry) hasMode() bool  { return e.kind != sendstream.CmdSymlink }
func (e genEntry) isLeaf() bool   { return !e.isDir() }
func (e genEntry) anything() bool { return true }
func (e genEntry) at() []byte     { return []byte(e.path) }
func below(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

// randomStream returns a full stream with the given number of random changes.
func randomStream(t *testing.T, seed uint64, changes int) []byte {
	t.Helper()
	s := &streamGenerator{t: t, rng: rand.New(rand.NewPCG(seed, 1)), encoder: sendstream.NewEncoder(2)}
	s.canary = btrfstest.Canary(t) + "/file"
	s.write(command{Type: sendstream.CmdSubvol, Path: []byte("random"), UUID: claimed, CTransID: claimedCTransID})
	for range changes {
		s.change()
	}
	for _, e := range s.entries {
		s.date(e.path)
	}
	s.date("")
	s.write(command{Type: sendstream.CmdEnd})
	return s.encoder.Bytes()
}

func (s *streamGenerator) write(c command) {
	s.t.Helper()
	must(s.t, s.encoder.Append(&c))
}

func (s *streamGenerator) change() {
	switch s.rng.IntN(14) {
	case 0, 1, 2, 3:
		s.make()
	case 4:
		s.rename()
	case 5:
		s.link()
	case 6:
		s.remove()
	case 7, 8, 9:
		s.fill()
	case 10:
		s.xattr()
	case 11:
		s.clone()
	case 12:
		s.own()
	default:
		if e, ok := s.pick(genEntry.anything); ok {
			s.date(e.path)
		}
	}
}

func (s *streamGenerator) pick(want func(genEntry) bool) (genEntry, bool) {
	for range 20 {
		if len(s.entries) == 0 {
			break
		}
		if e := s.entries[s.rng.IntN(len(s.entries))]; want(e) {
			return e, true
		}
	}
	return genEntry{}, false
}

// newPath is an unused path in some directory.
func (s *streamGenerator) newPath() string {
	s.serial++
	name := fmt.Sprintf("n%d\xff", s.serial)
	if dir, ok := s.pick(genEntry.isDir); ok && s.rng.IntN(4) > 0 && len(dir.path) < 1000 {
		return dir.path + "/" + name
	}
	return name
}

// make creates an entry under a temporary name and usually renames it immediately.
func (s *streamGenerator) make() {
	kinds := []sendstream.Type{
		sendstream.CmdMkfile, sendstream.CmdMkfile, sendstream.CmdMkfile, sendstream.CmdMkdir, sendstream.CmdMkdir,
		sendstream.CmdSymlink, sendstream.CmdMknod, sendstream.CmdMkfifo, sendstream.CmdMksock,
	}
	s.serial++
	c := command{Type: kinds[s.rng.IntN(len(kinds))], Path: fmt.Appendf(nil, "o%d-7-0", s.serial), Ino: s.serial}
	switch c.Type { //nolint:exhaustive // other types need no extra attributes
	case sendstream.CmdSymlink:
		c.Target = []byte(s.canary)
	case sendstream.CmdMknod:
		c.Mode, c.Rdev = unix.S_IFCHR|s.rng.Uint64N(0o1000), 0x103
	case sendstream.CmdMkfifo:
		c.Mode = unix.S_IFIFO | s.rng.Uint64N(0o1000)
	case sendstream.CmdMksock:
		c.Mode = unix.S_IFSOCK | s.rng.Uint64N(0o1000)
	}
	s.write(c)
	made := genEntry{string(c.Path), c.Type}
	if s.rng.IntN(5) > 0 {
		to := s.newPath()
		s.write(command{Type: sendstream.CmdRename, Path: c.Path, To: []byte(to)})
		made.path = to
	}
	s.entries = append(s.entries, made)
	// btrfs-progs creates devices without permissions.
	if made.hasMode() && s.rng.IntN(5) > 0 || made.kind == sendstream.CmdMknod {
		s.chmod(made)
	}
}

func (s *streamGenerator) rename() {
	e, ok := s.pick(genEntry.anything)
	to := s.newPath()
	if !ok || below(to, e.path) {
		return
	}
	// Avoid two cases: btrfs-progs keeps writing to an open file after it is replaced, and a
	// rename between two links to one inode does nothing.
	replaceable := func(o genEntry) bool { return o.isLeaf() && !o.isFile() && o.kind != e.kind }
	if over, ok := s.pick(replaceable); ok && e.isLeaf() && s.rng.IntN(3) == 0 {
		to = over.path
		s.drop(to)
	}
	s.write(command{Type: sendstream.CmdRename, Path: e.at(), To: []byte(to)})
	for i, have := range s.entries {
		if below(have.path, e.path) {
			s.entries[i].path = to + have.path[len(e.path):]
		}
	}
}

func (s *streamGenerator) drop(path string) {
	s.entries = slices.DeleteFunc(s.entries, func(e genEntry) bool { return e.path == path })
}

func (s *streamGenerator) link() {
	e, ok := s.pick(genEntry.isLeaf)
	if !ok {
		return
	}
	path := s.newPath()
	s.write(command{Type: sendstream.CmdLink, Path: []byte(path), Target: e.at()})
	s.entries = append(s.entries, genEntry{path, e.kind})
}

func (s *streamGenerator) remove() {
	e, ok := s.pick(func(e genEntry) bool {
		return e.isLeaf() ||
			!slices.ContainsFunc(s.entries, func(o genEntry) bool { return o != e && below(o.path, e.path) })
	})
	if !ok {
		return
	}
	how := sendstream.CmdUnlink
	if e.isDir() {
		how = sendstream.CmdRmdir
	}
	s.write(command{Type: how, Path: e.at()})
	s.drop(e.path)
}

func (s *streamGenerator) fill() {
	e, ok := s.pick(genEntry.isFile)
	if !ok {
		return
	}
	c := command{
		Type: sendstream.CmdWrite, Path: e.at(), FileOffset: s.rng.Uint64N(20000), Data: make([]byte, 1+s.rng.IntN(9000)),
	}
	for i := range c.Data {
		c.Data[i] = byte(s.serial) + byte(i)
	}
	if s.rng.IntN(3) == 0 {
		c = command{Type: sendstream.CmdTruncate, Path: e.at(), Length: s.rng.Uint64N(20000)}
	}
	s.write(c)
}

// clone clones the first block of a random file into the same or another file.
func (s *streamGenerator) clone() {
	from, ok := s.pick(genEntry.isFile)
	to, _ := s.pick(genEntry.isFile)
	if !ok || to.path == "" {
		return
	}
	s.write(command{Type: sendstream.CmdWrite, Path: from.at(), Data: slices.Repeat([]byte{byte(s.serial)}, 8192)})
	s.write(command{
		Type: sendstream.CmdClone, Path: to.at(), FileOffset: 8192 * (1 + s.rng.Uint64N(4)),
		CloneUUID: claimed, CloneCTransID: claimedCTransID, ClonePath: from.at(), CloneLen: 4096,
	})
}

// xattr sets or removes a random extended attribute, including inheritable ones.
func (s *streamGenerator) xattr() {
	e, ok := s.pick(func(e genEntry) bool { return e.isFile() || e.isDir() })
	if !ok {
		return
	}
	c := command{Type: sendstream.CmdSetXattr, Path: e.at(), Name: []byte("user.x"), Data: []byte("y")}
	switch s.rng.IntN(6) {
	case 0, 1:
		c.Name, c.Data = []byte("btrfs.compression"), []byte([]string{"zstd", "zlib"}[s.rng.IntN(2)])
	case 2:
		c.Name, c.Data = []byte("system.posix_acl_access"), someACL
	case 3:
		if e.isDir() {
			c.Name, c.Data = []byte("system.posix_acl_default"), someACL
		}
	case 4:
		c.Type, c.Data = sendstream.CmdRemoveXattr, nil
	}
	if c.Type == sendstream.CmdRemoveXattr { // btrfs-progs requires the attribute to exist
		s.write(command{Type: sendstream.CmdSetXattr, Path: e.at(), Name: c.Name, Data: []byte("z")})
	}
	s.write(c)
}

// someACL is struct posix_acl_xattr_header and entries of
// linux/posix_acl_xattr.h: owner rw, user 1000 rwx, group r, mask rx, others none.
var someACL = []byte{
	2, 0, 0, 0,
	0x01, 0, 6, 0, 0xff, 0xff, 0xff, 0xff,
	0x02, 0, 7, 0, 0xe8, 3, 0, 0,
	0x04, 0, 4, 0, 0xff, 0xff, 0xff, 0xff,
	0x10, 0, 5, 0, 0xff, 0xff, 0xff, 0xff,
	0x20, 0, 0, 0, 0xff, 0xff, 0xff, 0xff,
}

func (s *streamGenerator) own() {
	e, ok := s.pick(genEntry.anything)
	if !ok {
		return
	}
	s.write(command{Type: sendstream.CmdChown, Path: e.at(), UID: s.rng.Uint64N(2) * 1000, GID: s.rng.Uint64N(2) * 1000})
	if e.hasMode() {
		s.chmod(e)
	}
}

// chmod sets a random mode. Directories sometimes get setgid, so that new entries inherit
// their group.
func (s *streamGenerator) chmod(e genEntry) {
	mode := []uint64{0o644, 0o644, 0o600, 0o755, 0o000}[s.rng.IntN(5)]
	if e.isDir() && s.rng.IntN(3) == 0 {
		mode |= unix.S_ISGID
	}
	s.write(command{Type: sendstream.CmdChmod, Path: e.at(), Mode: mode})
}

func (s *streamGenerator) date(path string) {
	at := sendstream.Time{Sec: int64(s.rng.IntN(1e9)), Nsec: s.rng.Uint32N(1e9)}
	s.write(command{Type: sendstream.CmdUtimes, Path: []byte(path), ATime: at, MTime: at})
}
