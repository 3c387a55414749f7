package control

import "time"

// MeasureFolders asks for the largest folders of a live share. Closing the connection cancels the measurement.
type MeasureFolders struct {
	Share  string `json:"-" query:"share"`
	Folder string `json:"-" query:"folder"` // relative to the share, in the form of EscapePath; empty: its top
}

// FileSum is the number and size of some regular files, without their holes and before compression.
type FileSum struct {
	Bytes int64 `json:"bytes"`
	Files int64 `json:"files"`
}

// FolderSizes divides the size of a folder into Largest, Smaller and Direct. While MeasuredAt is zero, it only
// reports the progress in Total. Names and paths have the form of EscapePath.
type FolderSizes struct {
	Folder     string    `json:"folder"` // relative to the share, whose top is "."
	Total      FileSum   `json:"total"`
	MeasuredAt time.Time `json:"measured_at,omitzero"`

	Largest        []FolderSize `json:"largest"` // at most 20 subfolders, largest first
	Smaller        FileSum      `json:"smaller"` // in the other subfolders
	SmallerFolders int64        `json:"smaller_folders"`
	Direct         FileSum      `json:"direct"` // in no subfolder
}

// FolderSize is a folder with everything below it.
type FolderSize struct {
	FileSum
	Path          string `json:"path"` // relative to the share
	HasSubfolders bool   `json:"has_subfolders"`
}
