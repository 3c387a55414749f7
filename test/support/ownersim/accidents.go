package ownersim

import (
	"errors"
	"path"
	"slices"
	"syscall"
)

// This file has the operations on subvolumes and files that bypass the daemon.

func (s *sim) share() (volume, bool) { return s.disks.share(s.at, s.name) }

// writeFile gives one file of a share new data. It reports whether the share could be written.
func (s *sim) writeFile(share volume, file string) bool {
	old := s.contents[share.UUID]
	c := content{old.family, s.next()}
	if c.family == 0 {
		c.family = c.version
	}
	s.derive(old, c, file)
	err := share.disk().WriteFile(share.Path, file, []byte(c.bytes(file)))
	if errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.ENOSPC) { // handed over, or full
		return false
	}
	s.must(err)
	s.record(share.UUID, c)
	return true
}

// fill gives an empty subvolume its files.
func (s *sim) fill(share volume, withDocuments bool) {
	s.writeFile(share, payloadFile)
	s.writeFile(share, labelFile)
	if withDocuments {
		s.writeDocuments(share)
	}
	s.note(share.on, "fill %q with %v", share.Path, s.contents[share.UUID])
}

func (s *sim) writeDocuments(share volume) {
	for i := range documents {
		s.writeFile(share, documentName(i))
	}
}

// write changes the episode's share or one of its parts.
func (s *sim) write() bool {
	s.observe()
	share, exists := s.share()
	if !exists {
		return false
	}
	v, _ := pick(s, append(s.disks.tree(share), share))
	if v.family == 0 || !s.writeFile(v, labelFile) {
		return false
	}
	s.note(s.at, "write %v to %q", s.contents[v.UUID], v.Path)
	s.observe()
	return true
}

// massChange rewrites all documents of a share whose present state has a snapshot.
func (s *sim) massChange() bool {
	share, _ := s.share()
	hasSnapshot := slices.ContainsFunc(s.disks, func(v volume) bool { return len(v.Tasks) > 0 && v.content == share.content })
	if share.Files[documentName(0)] == "" || !hasSnapshot || share.ReadOnly || s.at.full {
		return false
	}
	s.writeDocuments(share)
	s.note(s.at, "rewrite all documents of %q, from %v to %v", share.Path, share.content, s.contents[share.UUID])
	s.guarded[share.content] = true
	s.observe()
	return true
}

// canCreate reports whether the name is free and its parent exists and is writable.
func (s *sim) canCreate(name string) bool {
	_, exists := s.disks.share(s.at, name)
	outer, hasOuter := s.disks.share(s.at, path.Dir(name))
	return !exists && !s.at.full && (path.Dir(name) == "." || (hasOuter && !outer.ReadOnly))
}

func (s *sim) create(name string) bool {
	s.observe()
	if !s.canCreate(name) {
		return false
	}
	s.must(s.at.Disk(Pool).CreateShare(name))
	s.fill(s.register(name), path.Dir(name) == ".")
	s.observe()
	return true
}

// register tells the oracle about a share that the owner has just made.
func (s *sim) register(name string) volume {
	share, _ := s.readDisk(place{s.at, Pool}).share(s.at, name)
	s.record(share.UUID, share.content)
	return share
}

func (s *sim) createShare() bool { return s.create(s.name) }

// move renames a share with its parts.
func (s *sim) move(n *node, name, to string) {
	s.observe()
	s.note(n, "rename %q to %q", name, to)
	if moved, _ := s.disks.share(n, name); s.private[moved.UUID] { // a restored copy within another share stays one
		s.adopt(n, name)
	}
	s.must(n.Disk(Pool).RenameShare(name, to))
	s.observe()
}

// movable returns the episode's share, unless it lies in a read-only one.
func (s *sim) movable() (volume, bool) {
	share, exists := s.share()
	outer, _ := s.disks.share(s.at, path.Dir(s.name))
	return share, exists && !outer.ReadOnly
}

func (s *sim) renameShare() bool {
	_, ok := s.movable()
	if ok {
		s.move(s.at, s.name, s.newName())
	}
	return ok
}

func (s *sim) deleteShare() bool {
	share, ok := s.movable()
	return ok && s.eraseTree(share)
}

// eraseTree deletes a share and its parts.
func (s *sim) eraseTree(share volume) bool {
	tree := s.disks.tree(share)
	slices.Reverse(tree)
	return s.erase(tree...)
}

// rollBackByHand replaces a share with a writable snapshot of itself or of an earlier state.
func (s *sim) rollBackByHand() bool {
	share, ok := s.movable()
	from, found := pick(s, filter(s.disks, func(v volume) bool { return v.place == share.place && v.family == share.family && v.good() }))
	if !ok || !found || s.at.full || len(s.disks.parts(share)) > 0 {
		return false
	}
	s.note(s.at, "roll %q back to %s", s.name, from)
	draft := s.newName()
	s.must(share.disk().CloneSubvolume(from.Path, draft))
	s.register(draft)
	s.forsake(share.family)
	clear(s.protected)
	if s.oneIn(2) {
		s.renameShare()
	} else {
		s.deleteShare()
	}
	s.move(s.at, draft, s.name)
	return true
}

func (s *sim) erase(list ...volume) bool {
	for _, v := range list {
		s.observe()
		if _, exists := s.disks.find(v.UUID); exists {
			s.note(v.on, "erase %s", v.Path)
			s.condemn(v)
			s.must(v.disk().DeleteSubvolume(v.Path))
		}
	}
	s.observe()
	return len(list) > 0
}

func (s *sim) eraseReplica() bool {
	head, ok := s.pickReplica()
	return ok && s.erase(s.disks.replica(head.replicaID())...)
}

func (s *sim) eraseNewest() bool {
	head, ok := s.pickReplica()
	return ok && s.erase(head)
}

func (s *sim) eraseLocal() bool {
	t, _ := s.pickTask()
	snapshot, ok := pick(s, s.disks.heldBy(s.at, t.Name))
	return ok && s.erase(snapshot)
}

func (s *sim) unprotect() bool {
	head, ok := s.pickReplica()
	if ok {
		s.note(head.on, "make %s writable", head.Path)
		delete(s.guarded, head.content)
		s.must(head.disk().MakeWritable(head.Path))
		s.observe()
	}
	return ok
}

// corruptReplica damages a block of a replica, unless other subvolumes may share that block.
func (s *sim) corruptReplica() bool {
	head, ok := s.pickReplica()
	related := func(v volume) bool {
		return v.place == head.place && v.family == head.family && v.Replica != head.Replica
	}
	if !ok || slices.ContainsFunc(s.disks, related) {
		return false
	}
	return s.corrupt(head)
}

// corruptSource damages a block that a share has in common with its local snapshots.
func (s *sim) corruptSource() bool {
	share, ok := s.share()
	sharers := filter(s.disks, func(v volume) bool { return v.place == share.place && v.family == share.family })
	return ok && s.corrupt(sharers...)
}

func (s *sim) corrupt(list ...volume) bool {
	list = filter(list, func(v volume) bool { return !v.corrupt && v.Files[payloadFile] != "" })
	for _, v := range list {
		s.note(v.on, "corrupt %s", v.Path)
		s.rotten[v.family] = true
		delete(s.guarded, v.content)
		s.must(v.disk().CorruptFile(v.Path, payloadFile))
	}
	s.observe()
	return len(list) > 0
}
