package filetree

import "io"

// zeros is read-only.
var zeros [64 << 10]byte

// Content is a Sink that writes the bytes of one regular file, with zeros for its holes.
type Content struct {
	w             io.Writer
	written, size int64
}

// NewContent returns a sink that writes to w.
func NewContent(w io.Writer) *Content { return &Content{w: w} }

// SkipTo omits the bytes before an offset. It must precede Entry, and the sender must omit them too; see Have.
func (c *Content) SkipTo(offset int64) { c.written = offset }

// Have is like that of a Writer.
func (c *Content) Have() int64 { return c.written }

// Entry implements Sink.
func (c *Content) Entry(e Entry) error {
	c.size = e.Size
	return nil
}

// Data implements Sink.
func (c *Content) Data(chunk Chunk) error {
	if err := c.padTo(chunk.Offset); err != nil {
		return err
	}
	c.written = chunk.end()
	_, err := c.w.Write(chunk.Bytes)
	return err
}

// Finish writes the hole at the end of the file, if there is one.
func (c *Content) Finish() error { return c.padTo(c.size) }

func (c *Content) padTo(offset int64) error {
	for c.written < offset {
		n, err := c.w.Write(zeros[:min(offset-c.written, int64(len(zeros)))])
		if err != nil {
			return err
		}
		c.written += int64(n)
	}
	return nil
}
