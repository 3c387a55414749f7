package mesh

import (
	"context"
	"io"

	"btrmesh/certs"
	"btrmesh/stream"
)

var _ stream.FileHandler = (*Node)(nil)

// ServeFiles implements stream.FileHandler.
func (n *Node) ServeFiles(ctx context.Context, peer certs.ID, request []byte, response io.Writer) error {
	return n.services.Files.ServeFiles(ctx, peer, request, response)
}
