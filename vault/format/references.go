package format

import (
	"encoding/json"
	"fmt"
)

// References are the blobs that a tree blob names, in its order and with repetitions.
type References struct {
	Content  []ID
	Subtrees []ID
}

// DecodeReferences returns the references of a tree blob, whatever the types of its nodes are.
// It uses encoding/json, as restic does, so that the two cannot disagree about which blobs are in use.
func DecodeReferences(tree []byte) (References, error) {
	var document struct {
		Nodes []struct {
			Content []ID `json:"content"`
			Subtree *ID  `json:"subtree"`
		} `json:"nodes"`
	}
	if err := json.Unmarshal(tree, &document); err != nil {
		return References{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	var refs References
	for _, node := range document.Nodes {
		refs.Content = append(refs.Content, node.Content...)
		if node.Subtree != nil {
			refs.Subtrees = append(refs.Subtrees, *node.Subtree)
		}
	}
	return refs, nil
}
