package main

import (
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

const flagPassphraseFile textFlag = "passphrase-file"

// maxPassphraseBytes leaves ample room for spaces.
const maxPassphraseBytes = 1024

func (s *session) hasPassphrase() bool { return s.passphrase != "" || s.text(flagPassphraseFile) != "" }

// readPassphrase returns the owner's passphrase from --passphrase-file, or else asks for it on the terminal.
// It is empty only if the user has typed nothing.
func (s *session) readPassphrase(prompt string) (string, error) {
	if s.passphrase != "" {
		return s.passphrase, nil
	}
	var text string
	var err error
	switch {
	case s.hasPassphrase():
		text, err = s.fileOf(flagPassphraseFile)
	case s.interactive():
		text, err = s.hiddenInput(prompt)
	default:
		err = withPassphraseHint(problem.Fail(problem.CodePassphraseNeeded))
	}
	if err != nil {
		return "", err
	}
	if len(text) > maxPassphraseBytes {
		return "", problem.Usage("the passphrase has six words, and this is far longer.")
	}
	s.passphrase = strings.TrimSpace(text)
	if s.passphrase == "" && s.hasPassphrase() {
		return "", problem.Usage("the file of --%s is empty.", flagPassphraseFile)
	}
	return s.passphrase, nil
}

func withPassphraseHint(e *problem.Error) *problem.Error {
	return e.Hint(hint.Again("--passphrase-file", "FILE").Intro("without a terminal"))
}

// needPassphrase is like readPassphrase, but refuses an empty answer.
func (s *session) needPassphrase() (string, error) {
	passphrase, err := s.readPassphrase("Owner's passphrase")
	if err == nil && passphrase == "" {
		return "", problem.Fail(problem.CodePassphraseNeeded)
	}
	return passphrase, err
}

// unlock makes the following requests those of the owner.
func (s *session) unlock() error {
	passphrase, err := s.needPassphrase()
	if err != nil {
		return err
	}
	s.client = s.client.AsOwner(passphrase)
	return nil
}

// unlockForOthers unlocks a command that continues on the owner's other appliances. Unless isRequired, a script without the
// passphrase and a user who types none act on this appliance only, and the result says so.
func (s *session) unlockForOthers(isRequired bool) error {
	if !isRequired && !s.hasPassphrase() && !s.interactive() {
		return nil
	}
	owner, err := s.owner()
	switch {
	case err != nil:
		return err
	case isRequired && !owner.Owned:
		return problem.Fail(problem.CodeNotOwned, "here", owner.Appliance)
	case len(owner.Others) == 0:
		return nil
	case !isRequired:
		passphrase, err := s.readPassphrase("Owner's passphrase (none for " + owner.Appliance + " only)")
		if err != nil || passphrase == "" {
			return err
		}
	}
	if !s.given(flagTimeout) {
		s.client = s.client.WithTimeout(0) // the daemon limits the wait for each of the others
	}
	return s.unlock()
}
