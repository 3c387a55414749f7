package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"btrmesh/internal/machine/container"
)

// repository has the host localhost, so that no engine looks for it in a public registry.
const repository = "localhost/btrmesh"

var notInTag = regexp.MustCompile(`[^\w.-]`)

type image struct {
	arch    string
	version string
	created time.Time
}

// file is an entry of a tar archive. The name of a directory ends in a slash.
type file struct {
	name    string
	mode    int64
	content []byte
}

// config is an OCI image configuration. It declares no volume, because the engine would then put the state in an
// anonymous one, which the next container does not get.
type config struct {
	Architecture string    `json:"architecture"`
	OS           string    `json:"os"`
	Created      time.Time `json:"created"`
	Process      process   `json:"config"`
	RootFS       rootFS    `json:"rootfs"`
}

type process struct{ Entrypoint, Cmd, Env []string }

type rootFS struct {
	Type    string   `json:"type"`
	DiffIDs []string `json:"diff_ids"`
}

// manifest is an entry of manifest.json in the archive.
type manifest struct {
	Config           string
	RepoTags, Layers []string
}

func (img image) write(w io.Writer, binary []byte) error {
	var layer bytes.Buffer
	// podman 4.3 fails to load an archive that is compressed as a whole.
	compressor, err := zstd.NewWriter(&layer, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	digest := sha256.New()
	if err := img.writeTar(io.MultiWriter(compressor, digest), rootFiles(binary)); err != nil {
		return err
	}
	if err := compressor.Close(); err != nil {
		return err
	}
	settings, err := json.Marshal(config{
		Architecture: img.arch, OS: "linux", Created: img.created,
		Process: process{
			Entrypoint: []string{"/usr/bin/btrmesh"}, Cmd: []string{"daemon"}, Env: []string{"PATH=/usr/bin", container.Variable + "=btrmesh"},
		},
		RootFS: rootFS{Type: "layers", DiffIDs: []string{fmt.Sprintf("sha256:%x", digest.Sum(nil))}},
	})
	if err != nil {
		return err
	}
	configFile := file{fmt.Sprintf("%x.json", sha256.Sum256(settings)), 0o644, settings}
	layerFile := file{"layer.tar.zst", 0o644, layer.Bytes()}
	index, err := json.Marshal([]manifest{{
		Config: configFile.name, Layers: []string{layerFile.name},
		RepoTags: []string{repository + ":latest", repository + ":" + notInTag.ReplaceAllString(img.version, "-")},
	}})
	if err != nil {
		return err
	}
	return img.writeTar(w, []file{{"manifest.json", 0o644, index}, configFile, layerFile})
}

func rootFiles(binary []byte) []file {
	return []file{
		{"etc/", 0o755, nil},
		{"etc/group", 0o644, []byte("root:x:0:\n")},
		{"etc/passwd", 0o644, []byte("root:x:0:0:root:/:\n")},
		{"etc/ssl/", 0o755, nil},
		{"etc/ssl/certs/", 0o755, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, authorities()},
		{"run/", 0o755, nil},
		{"tmp/", 0o1777, nil},
		{"usr/", 0o755, nil},
		{"usr/bin/", 0o755, nil},
		{"usr/bin/btrmesh", 0o755, binary},
	}
}

// authorities returns Mozilla's root certificates, except those with limits that PEM cannot express.
func authorities() (certificates []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return certificates
}

func (img image) writeTar(w io.Writer, files []file) error {
	archive := tar.NewWriter(w)
	for _, f := range files {
		if err := archive.WriteHeader(&tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.content)), ModTime: img.created}); err != nil {
			return fmt.Errorf("write %s: %w", f.name, err)
		}
		if _, err := archive.Write(f.content); err != nil {
			return fmt.Errorf("write %s: %w", f.name, err)
		}
	}
	return archive.Close()
}
