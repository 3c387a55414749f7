package ownersim

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func (c *command) tolerance() fileapi.Tolerance {
	return fileapi.Tolerance{AllowMissing: c.allowMissing, SkipDamaged: c.skipDamaged}
}

// execRestoreShare restores from a replica or a task.
func (s *sim) execRestoreShare(ctx context.Context, c command) error {
	id := taskID{c.on, c.object}
	history, original := s.historyOfTask(id), s.lastHeld[id]
	head, isReplica := last(s.disks.addressed(c.on, c.object))
	if isReplica {
		history, original = s.disks.addressed(c.on, c.object), s.shareOf(head)
	}
	req := control.RestoreShare{Share: c.object, As: c.as, At: c.snapshot, Tolerance: c.tolerance()}
	var done control.Operation
	share, err := s.restore(c, c.as, s.candidates(history, original, c.snapshot), func() (err error) {
		done, err = call(ctx, c.on, control.RouteRestore, "", req)
		return outcome(done, err)
	})
	if err != nil || !isReplica {
		return err
	}
	from, _ := s.disks.find(share.ParentUUID)
	if s.knownBad[from.UUID] && share.corrupt && done.Warning == "" {
		s.fail("a damaged snapshot was restored without a warning: %s", from)
	}
	return nil
}

// restore expects do either to fail or to create a share from one of the candidates. It returns that share.
func (s *sim) restore(c command, name string, candidates volumes, do func() error) (volume, error) {
	before := s.disks
	isNewName := !s.names[name] // so no task can follow it
	c.on.restores[name] = restoration{candidates: candidates, newest: c.snapshot == "", allowMissing: c.allowMissing}
	err := do()
	incomplete := hasCode(err, problem.CodeRestoreIncomplete) // the share exists, and the error names its flaw
	if err != nil && !incomplete {
		return volume{}, err
	}
	share := s.checkRestored(c.on, name, before)
	for _, v := range s.disks.tree(share) {
		if c.snapshot != "" {
			s.forsake(v.family)
		}
		lacksPayload := v.family != 0 && v.Files[payloadFile] == "" && !s.wasSalvaged(v)
		if lacksPayload && !incomplete {
			s.fail("a restore left out a file and reported success: %s", v)
		}
		s.spare[v.UUID] = true
		s.private[v.UUID] = isNewName
	}
	s.replaceLostFiles(share)
	return share, err
}

// wasSalvaged reports whether some snapshot of v's content lacks the payload too.
func (s *sim) wasSalvaged(v volume) bool {
	return slices.ContainsFunc(s.disks, func(other volume) bool {
		return !other.isShare() && other.content == v.content && other.Files[payloadFile] == ""
	})
}

// replaceLostFiles rewrites the lost files of a restored share, and writes to its empty parts to see that they are usable.
func (s *sim) replaceLostFiles(share volume) {
	for _, v := range s.disks.tree(share) {
		payload := s.revisions[v.content].files[payloadFile]
		switch {
		case v.on.full:
		case v.family == 0 && s.private[v.UUID]: // a write would make the policies copy the share
		case v.family == 0:
			s.fill(v, false)
		case v.Files[payloadFile] != payload:
			s.must(v.disk().WriteFile(v.Path, payloadFile, []byte(payload)))
		}
	}
	s.observe()
}

// execRecover expects every recovered share to come from the newest snapshot that is within reach.
func (s *sim) execRecover(ctx context.Context, c command) error {
	if c.from != "" {
		if err := s.takeOverVault(ctx, c); err != nil {
			return err
		}
	}
	before := s.disks
	route := control.RouteRecover
	route.Path += "?" + url.Values{"pool": {cmp.Or(c.pool, Pool)}}.Encode()
	c.on.recovering = true
	c.on.recoverable = before
	for _, n := range s.members() {
		c.on.accepted[n.Name()] = true // the plan lists the holders
	}
	err := outcome(call(ctx, c.on, route, "", control.Recover{}))
	s.observe()
	for _, share := range s.disks.shares(c.on) {
		if _, existed := before.find(share.UUID); existed {
			continue
		}
		s.Tally.add("checked: recovered share")
		for _, head := range before.heads() {
			isNewer := head.content != share.content && s.includes(head.content, share.content) && share.family != 0 && !s.revived[share.content]
			isInherited := head.sender() == c.on.Name()
			name, _, _ := strings.Cut(head.Replica, "@")
			own, _ := s.disks.share(c.on, name)
			isOfClone := own.UUID != share.UUID && own.content == head.content // and recovered under its own name
			if isNewer && isInherited && !isOfClone && err == nil && head.reachable() && s.trusted(head) {
				s.fail("a recovery ignored the newer %s: %s", head, share)
			}
		}
		s.replaceLostFiles(share)
	}
	return err
}

// execRestoreFile expects the restored label of a share to be that of its newest snapshot.
func (s *sim) execRestoreFile(ctx context.Context, c command) error {
	share, _ := s.disks.share(c.on, filepath.Dir(c.object))
	got, err := s.fetchFile(ctx, c)
	if err != nil {
		return err
	}
	if want := share.Files[labelFile]; string(got) != want {
		s.fail("the restored file has %q, want %q", got, want)
	}
	return nil
}

// fetchFile restores a file. Simulated pools have no directory to restore into, so there it downloads the file.
func (s *sim) fetchFile(ctx context.Context, c command) ([]byte, error) {
	if s.Virtual {
		query := url.Values{"path": {c.object}}.Encode()
		return send(ctx, c.on, control.RouteFileDownload.Method, control.RouteFileDownload.Path+"?"+query, nil)
	}
	to := filepath.Join(s.t.TempDir(), labelFile)
	if _, err := call(ctx, c.on, control.RouteFileRestore, "", fileapi.RestoreFile{Path: c.object, To: to}); err != nil {
		return nil, err
	}
	return os.ReadFile(to)
}
