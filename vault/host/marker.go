package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"btrmesh/vault/backend"
)

// MarkerName is the file that shows that a directory is, or was, that of a guest.
const MarkerName = "btrmesh-host.json"

const markerVersion = 1

type marker struct {
	Version int `json:"version"`
	// CompleteSince is the latest deletion whose file has expired. Every state from then on is complete.
	CompleteSince time.Time `json:"complete_since,omitzero"`
}

func readMarker(root *os.Root) (marker, error) {
	text, err := root.ReadFile(MarkerName)
	if err != nil {
		return marker{}, err
	}
	var m marker
	if err := json.Unmarshal(text, &m); err != nil {
		return marker{}, fmt.Errorf("read %s: %w", MarkerName, err)
	}
	if m.Version != markerVersion {
		return marker{}, fmt.Errorf("%s has version %d, and this release reads version %d", MarkerName, m.Version, markerVersion)
	}
	return m, nil
}

func writeMarker(root *os.Root, m marker) error {
	m.Version = markerVersion
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	const temp = MarkerName + ".new"
	file, err := root.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fileMode)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := root.Rename(temp, MarkerName); err != nil {
		return err
	}
	return backend.SyncDirectory(root, ".")
}
