package web

import "btrmesh/internal/phrase"

// plain returns a sentence of the daemon with the names that a page has for its terms.
func (l locale) plain(text phrase.Text) string { return l.names.ForPage(text, l.Exactly) }

func (s *Server) plain(text phrase.Text) string { return s.locale().plain(text) }

// plainEach applies plain to a list.
func (l locale) plainEach(texts []phrase.Text) (list []string) {
	for _, text := range texts {
		list = append(list, l.plain(text))
	}
	return list
}

// Replica names a share or replica.
func (l locale) Replica(address string) string { return l.names.Replica(address) }

// namesOfCopies lists some shares and replicas.
func (l locale) namesOfCopies(addresses []string) string {
	names := make([]string, len(addresses))
	for i, address := range addresses {
		names[i] = l.names.Replica(address)
	}
	return someNames(names)
}
