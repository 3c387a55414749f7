package btrfs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// AwaitResponse blocks while the file system of a directory hangs: its server is silent, it is frozen, or one of its disks
// completes none of its requests. It changes nothing, and works on any type of file system. An error is a response too.
func AwaitResponse(path string) {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	statistics := diskStatisticsOf(dir)
	// The kernel waits for a thaw before it finds that the name does not exist.
	_ = unix.Unlinkat(int(dir.Fd()), DirName+"-probe", unix.AT_REMOVEDIR)
	_ = dir.Close()
	for _, file := range statistics {
		awaitProgress(file)
	}
}

// diskStatisticsOf returns the stat files of the block devices under dir. Its statfs call reaches the server of a network
// or FUSE file system.
func diskStatisticsOf(dir *os.File) []string {
	var fs unix.Statfs_t
	var st unix.Stat_t
	if unix.Fstatfs(int(dir.Fd()), &fs) != nil || unix.Fstat(int(dir.Fd()), &st) != nil {
		return nil
	}
	if fs.Type != unix.BTRFS_SUPER_MAGIC {
		return []string{fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(st.Dev), unix.Minor(st.Dev))}
	}
	info, err := readFSInfo(dir)
	if err != nil {
		return nil
	}
	files, _ := filepath.Glob("/sys/fs/btrfs/" + info.fsid.String() + "/devices/*/stat") // the pattern is valid
	return files
}

// awaitProgress returns once a block device is idle or has completed a request.
func awaitProgress(statFile string) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	first := readDiskActivity(statFile)
	for now := first; now.isBusy && now == first; now = readDiskActivity(statFile) {
		<-tick.C
	}
}

// diskActivity has the counts of completed requests, as text.
type diskActivity struct {
	reads, writes, discards string
	isBusy                  bool
}

// readDiskActivity returns the zero value for a device that is gone.
func readDiskActivity(statFile string) diskActivity {
	const reads, writes, inFlight, discards = 0, 4, 8, 11
	text, _ := os.ReadFile(statFile)
	fields := strings.Fields(string(text))
	if len(fields) <= discards {
		return diskActivity{}
	}
	return diskActivity{fields[reads], fields[writes], fields[discards], fields[inFlight] != "0"}
}
