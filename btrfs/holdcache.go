package btrfs

import (
	"errors"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// stampGranularity exceeds the tick of the kernel's coarse clock. Two changes within it can leave the same ctime.
const stampGranularity = 20 * time.Millisecond

// taskHolds is the content of the directory of one task. It is immutable.
type taskHolds struct {
	stamp dirStamp // from before the directory was read; zero if that may not show the next change
	links []heldPath
}

type heldPath struct{ link, at string }

// dirStamp changes with every entry of a directory. Links cannot be changed in place.
type dirStamp struct {
	device, inode uint64
	size          int64
	ctime         unix.Timespec
}

// readHolds reads the holds of all tasks. It lists only the directories that changed since the last call.
func (p *Pool) readHolds() (holders, error) {
	var known map[string]*taskHolds
	if last := p.index.holds.Load(); last != nil {
		known = *last
	}
	all, next := make(holders, len(known)), make(map[string]*taskHolds, len(known))
	err := eachName(p.dir, sendPath, func(send *os.File, task string) error {
		held, err := p.readTaskHolds(send, task, known[task])
		if err != nil {
			return err
		}
		next[task] = held
		for _, l := range held.links {
			all[l.at] = append(all[l.at], hold{task: task, link: l.link})
		}
		return nil
	})
	if err == nil {
		p.index.holds.Store(&next)
	}
	return all, err
}

// readTaskHolds returns known, which may be nil, if the directory of the task is unchanged.
func (p *Pool) readTaskHolds(send *os.File, task string, known *taskHolds) (*taskHolds, error) {
	var st unix.Stat_t
	err := unix.Fstatat(int(send.Fd()), task, &st, unix.AT_SYMLINK_NOFOLLOW)
	runtime.KeepAlive(send)
	if errors.Is(err, unix.ENOENT) { // removed concurrently
		return &taskHolds{}, nil
	}
	if err != nil {
		return nil, sys.Fail("inspect", sendPath+"/"+task, err)
	}
	stamp := dirStamp{st.Dev, st.Ino, st.Size, st.Ctim}
	if known != nil && known.stamp == stamp {
		return known, nil
	}
	held := &taskHolds{}
	if time.Since(time.Unix(st.Ctim.Unix())).Abs() > stampGranularity {
		held.stamp = stamp
	}
	err = eachName(p.dir, sendPath+"/"+task, func(dir *os.File, link string) error {
		text, err := readHold(dir, link)
		if at, ok := parseHold(link, text); ok {
			held.links = append(held.links, heldPath{link, at})
		}
		return err
	})
	return held, err
}
