package ignore

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
)

// maxShortBytes is the size of the longest list that is stored as plain text. It is part of the stored format.
const maxShortBytes = 4 << 10

// packedPrefix is the format version of a packed list. Base64 of a deflate stream follows.
const packedPrefix = "1:"

// Unknown stands for a long list in the records of a snapshot, for a reader that cannot unpack it. Such a reader can
// restore the snapshot, and takes no file that it lacks for deleted.
const Unknown Patterns = "*\n(a long list that only a later release can read)"

var errPackedVersion = errors.New("unpack patterns: unknown format version")

// IsLong reports whether p is stored packed, in a field of its own.
func (p Patterns) IsLong() bool { return len(p)+len("\n") > maxShortBytes }

// lastPacked saves compressing the list of a policy again for each of its tasks and copies in a report.
var lastPacked atomic.Pointer[packedList]

type packedList struct {
	patterns Patterns
	text     string
}

// pack returns the compressed form of p.
func (p Patterns) pack() (string, error) {
	if last := lastPacked.Load(); last != nil && last.patterns == p {
		return last.text, nil
	}
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.DefaultCompression)
	if err != nil {
		return "", fmt.Errorf("pack patterns: %w", err)
	}
	if _, err := io.WriteString(w, string(p)); err != nil {
		return "", fmt.Errorf("pack patterns: %w", err)
	}
	if err := w.Close(); err != nil {
		return "", fmt.Errorf("pack patterns: %w", err)
	}
	text := packedPrefix + base64.StdEncoding.EncodeToString(packed.Bytes())
	lastPacked.Store(&packedList{p, text})
	return text, nil
}

// unpack reverses pack. The text may come from another appliance.
func unpack(text string) (Patterns, error) {
	if last := lastPacked.Load(); last != nil && last.text == text {
		return last.patterns, nil
	}
	const maxUnpacked = 4 * MaxBytes // an exception without a binding may have several readings
	encoded, isKnown := strings.CutPrefix(text, packedPrefix)
	if !isKnown {
		return "", errPackedVersion
	}
	r := flate.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded)))
	list, err := io.ReadAll(io.LimitReader(r, maxUnpacked+1))
	if err != nil {
		return "", fmt.Errorf("unpack patterns: %w", err)
	}
	if len(list) > maxUnpacked {
		return "", fmt.Errorf("unpack patterns: they exceed %d bytes", maxUnpacked)
	}
	return Patterns(list), nil
}

// Stow packs a long list in the settings of a task or policy into another field of their stored form, which has a size limit.
func Stow(list, packed *string) error {
	if !Patterns(*list).IsLong() {
		return nil
	}
	text, err := Patterns(*list).pack()
	if err != nil {
		return err
	}
	*list = ""
	*packed = text
	return nil
}

// Unstow reverses Stow.
func Unstow(list, packed *string) error {
	if *packed == "" {
		return nil
	}
	patterns, err := unpack(*packed)
	if err != nil {
		return err
	}
	*list = string(patterns)
	*packed = ""
	return nil
}

// filterFields is a Filter without its JSON methods.
type filterFields Filter

// storedFilter is the JSON form of a Filter.
type storedFilter struct {
	filterFields
	Packed string `json:"packed,omitempty"` // replaces Patterns, which is then Unknown
	// AnyForm is the result of composes. Releases up to 1.3.0 compared bytes, and did not write it.
	AnyForm bool `json:"any_form,omitempty"`
}

// MarshalJSON packs a long list.
func (f Filter) MarshalJSON() ([]byte, error) {
	stored := storedFilter{filterFields: filterFields(f), AnyForm: f.composes()}
	if !f.Patterns.IsLong() {
		return json.Marshal(stored)
	}
	packed, err := f.Patterns.pack()
	if err != nil {
		return nil, err
	}
	stored.Patterns = Unknown
	stored.Packed = packed
	return json.Marshal(stored)
}

// UnmarshalJSON reverses MarshalJSON. A list in a later format stays Unknown.
func (f *Filter) UnmarshalJSON(text []byte) error {
	var stored storedFilter
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	*f = Filter(stored.filterFields)
	if stored.Packed != "" {
		patterns, err := unpack(stored.Packed)
		if errors.Is(err, errPackedVersion) {
			return nil
		}
		if err != nil {
			return err
		}
		f.Patterns = patterns
	}
	f.Bytewise = f.composes() && !stored.AnyForm
	return nil
}
