package proxy

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	maxPatchBytes = 4 << 20          // of one live update, before and after the filter
	patchTimeout  = 20 * time.Second // drops a browser that stops reading
)

type patch struct {
	HTML string `json:"html"`
}

// events passes live updates on until either side ends or misbehaves. The page then says that it is disconnected.
func (f filter) events(w http.ResponseWriter, body io.Reader) {
	browser := http.NewResponseController(w)
	if browser.SetReadDeadline(time.Time{}) != nil { // the request has been read
		return
	}
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxPatchBytes)
	for lines.Scan() && f.IsLoggedIn() {
		message, err := f.event(lines.Bytes())
		if err != nil || browser.SetWriteDeadline(time.Now().Add(patchTimeout)) != nil {
			return
		}
		if _, err := io.WriteString(w, message); err != nil || browser.Flush() != nil {
			return
		}
	}
}

// event returns the message for one line of the far stream. It is empty for most lines.
func (f filter) event(line []byte) (string, error) {
	if bytes.HasPrefix(line, []byte(":")) {
		return ": keep-alive\n\n", nil
	}
	data, isData := bytes.CutPrefix(line, []byte("data: "))
	if !isData {
		return "", nil
	}
	var far patch
	if err := json.Unmarshal(data, &far); err != nil {
		return "", fmt.Errorf("decode live update: %w", err)
	}
	var element boundedBuffer
	if err := f.patch(&element, far.HTML); err != nil {
		return "", fmt.Errorf("filter live update: %w", err)
	}
	data, err := json.Marshal(patch{HTML: string(element)})
	if err != nil {
		return "", fmt.Errorf("encode live update: %w", err)
	}
	return fmt.Sprintf("event: patch\ndata: %s\n\n", data), nil
}

// boundedBuffer holds up to maxPatchBytes. The filter can make its input many times longer.
type boundedBuffer []byte

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > maxPatchBytes {
		return 0, errors.New("it is too large")
	}
	*b = append(*b, p...)
	return len(p), nil
}
