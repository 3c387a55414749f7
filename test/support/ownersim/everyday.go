package ownersim

import (
	"cmp"
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
)

// This file has the everyday commands, which take shares.

// parseSeconds reads a duration as hints write it: 300, 5m or 1d.
func parseSeconds(text string) (int64, error) {
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return seconds, nil
	}
	if days, isDays := strings.CutSuffix(text, "d"); isDays {
		n, err := strconv.ParseInt(days, 10, 64)
		return n * 24 * 3600, err
	}
	d, err := time.ParseDuration(text)
	return int64(d / time.Second), err
}

func (c *command) shareNames() []string {
	return filter(append([]string{c.object, c.operand}, c.more...), func(name string) bool { return name != "" })
}

// execProtect expects a repetition to change nothing.
func (s *sim) execProtect(ctx context.Context, c command) error {
	n := c.on
	req := control.Protect{Names: c.shareNames(), Copies: c.copies, Set: patchOf(c)}
	if c.to != "" {
		req.To = []string{c.to}
	}
	s.acceptGrantors(n)
	for _, name := range req.Names {
		s.adopt(n, name)
	}
	done, err := call(ctx, n, control.RouteProtect, "", req)
	if err != nil {
		return err
	}
	if len(done.Archived) > 0 {
		s.fail("protect archived %v", done.Archived)
	}
	if done.Policy.Name == policyName {
		n.policy = cmp.Or(n.policy, &policy{copies: 1})
		n.policy.copies = cmp.Or(c.copies, n.policy.copies)
		n.policy.exclude = filter(n.policy.exclude, func(name string) bool { return !slices.Contains(req.Names, name) })
	}
	again, err := call(ctx, n, control.RouteProtect, "", req)
	if err == nil && !again.Unchanged {
		s.fail("repeating protect changed policy %s", again.Policy.Name)
	}
	return err
}

// protectAgain names a share that the policy already covers, which must leave all settings as they are.
func (s *sim) protectAgain() bool {
	share, ok := s.outermost()
	if !ok || s.at.policy == nil || s.at.excludes(share.Path) || s.spare[share.UUID] {
		return false
	}
	s.must(s.run(s.at, "protect", share.Path))
	s.expectOrder()
	return true
}

// execSync expects each copy that is reported as made to be on a disk at once.
func (s *sim) execSync(ctx context.Context, c command) error {
	result, err := call(ctx, c.on, control.RouteSync, "", control.SyncShares{Shares: c.shareNames()})
	if err != nil {
		return err
	}
	s.observe()
	if result.Error != nil {
		return result.Error
	}
	for _, share := range filter(s.wanted(), func(v volume) bool { return v.on == c.on && s.inOrder() }) {
		isNamed := c.object == "" || share.Path == c.object || isInside(share.Path, c.object)
		if isNamed && len(s.currentCopies(share)) < c.on.wantedCopies() {
			s.fail("sync succeeded, but a share lacks a current copy: %s", share)
		}
		s.Tally.add("checked: synced share")
	}
	return nil
}

// writeAndSync expects a sync to succeed in a healthy mesh. Otherwise it must end, with any result.
func (s *sim) writeAndSync() bool {
	share, ok := s.outermost()
	if !ok || !s.write() {
		return false
	}
	words := []string{"sync"}
	if s.oneIn(2) {
		words = append(words, share.Path)
	}
	if !s.inOrder() || s.spare[share.UUID] {
		return s.try(s.at, words...)
	}
	s.must(s.run(s.at, words...))
	return true
}

// execRestore restores a share into a folder that has one file of its own. It expects the newest label beside that
// file. Simulated pools have no folders, so there it fetches only the label.
func (s *sim) execRestore(ctx context.Context, c command) error {
	if path.Base(c.object) == labelFile {
		return s.execRestoreFile(ctx, c)
	}
	if s.Virtual {
		c.object = path.Join(c.object, labelFile)
		return s.execRestoreFile(ctx, c)
	}
	const kept = "newer work"
	dir := s.t.TempDir()
	s.must(os.WriteFile(filepath.Join(dir, payloadFile), []byte(kept), 0o600))
	req := fileapi.RestoreFile{Path: c.object, To: dir}
	if _, err := call(ctx, c.on, control.RouteFileRestore, "", req); err != nil {
		return err
	}
	share, _ := s.disks.share(c.on, c.object)
	for name, want := range map[string]string{labelFile: share.Files[labelFile], payloadFile: kept} {
		got, err := os.ReadFile(filepath.Join(dir, name))
		s.must(err)
		if string(got) != want {
			s.fail("after a restore of the missing files, %s has %.40q, want %.40q", name, got, want)
		}
	}
	return nil
}

func (s *sim) restoreMissing() bool {
	share, ok := s.outermost()
	if ok {
		s.expectOrder()
		s.must(s.run(s.at, "restore", share.Path))
	}
	return ok
}
