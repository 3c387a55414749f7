package space

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/foldersize"
	"btrmesh/mesh/core/pools"
)

// maxFolderSurveys limits the measurements that stay in memory.
const maxFolderSurveys = 8

// Folders is the listing of a folder at one time.
type Folders struct {
	foldersize.Listing
	At time.Time
}

// folderSurvey is a finished measurement of a folder.
type folderSurvey struct {
	*foldersize.Survey
	sharePath string
	at        time.Time
}

// MeasureFolders walks a folder of a live share, and keeps the result for KnownFolders. It fails with
// foldersize.ErrNoFolder if the share lacks the folder.
func (svc *Service) MeasureFolders(
	ctx context.Context, in pools.View, share btrfs.Share, folder string, progress *foldersize.Progress,
) (Folders, error) {
	disk, leave, err := svc.Pools.Look(ctx, in)
	if err != nil {
		return Folders{}, err
	}
	defer leave()
	found, err := pools.Read(disk, func() (*foldersize.Survey, error) {
		root, err := disk.OpenUUID(share.UUID)
		if err != nil {
			return nil, err
		}
		defer root.Close() //nolint:errcheck // opened for reading
		return foldersize.Measure(ctx, root, folder, progress)
	})
	if err != nil {
		return Folders{}, fmt.Errorf("measure the folders of %s: %w", share.Name, err)
	}
	now := svc.Now()
	svc.keepFolders(folderSurvey{found, share.Path, now})
	return Folders{found.Top(), now}, nil
}

func (svc *Service) keepFolders(latest folderSurvey) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	others := slices.DeleteFunc(svc.folders, func(old folderSurvey) bool {
		_, isCovered := filetree.Rel(latest.Top().Path, old.Top().Path)
		return old.sharePath == latest.sharePath && isCovered
	})
	svc.folders = append([]folderSurvey{latest}, others[:min(len(others), maxFolderSurveys-1)]...)
}

// KnownFolders returns the last listing of a folder in the share at a path, or false. It reads no disk.
func (svc *Service) KnownFolders(sharePath, folder string) (Folders, bool) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, s := range svc.folders {
		if s.sharePath != sharePath {
			continue
		}
		if listing, isKnown := s.Listing(folder); isKnown {
			return Folders{listing, s.at}, true
		}
	}
	return Folders{}, false
}
