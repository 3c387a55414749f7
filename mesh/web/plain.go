package web

// The daemon's errors, warnings and plans have the addresses that commands take. Pages have links instead, so they describe
// those. Titles, notices and texts about files are built from values, and never pass through these functions.

// plain returns a sentence of the daemon in the owner's words.
func (l locale) plain(text string) string { return l.names.ForPage(text, l.Exactly) }

func (s *Server) plain(text string) string { return s.locale().plain(text) }

// plainEach applies plain to a list.
func (l locale) plainEach(texts []string) (list []string) {
	for _, text := range texts {
		list = append(list, l.plain(text))
	}
	return list
}
