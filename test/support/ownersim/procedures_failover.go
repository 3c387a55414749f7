package ownersim

// replaceSource destroys the episode's appliance and recovers its shares on another one. A second
// holder may be off meanwhile, and have newer work.
func (s *sim) replaceSource() bool {
	lost := s.at
	successor, _ := pick(s, s.others(lost))
	if _, ok := s.share(); !ok || len(s.others(lost)) < 2 {
		return false
	}
	absent, _ := pick(s, s.others(successor))
	if absent != lost {
		s.kill(successor)
		s.update()
		s.settle()
		s.start(successor)
		s.destroy(lost)
		s.kill(absent)
	} else {
		s.destroy(lost)
	}
	s.at = successor
	isReplaced := false
	for range 2 {
		s.settle()
		for _, n := range s.running() {
			if s.run(n, "appliance", "replace", lost.Name(), successor.Name()) == nil {
				isReplaced = true
			}
		}
		s.pause()
		s.try(successor, "recover")
		if !s.powerOn() {
			break
		}
	}
	if !isReplaced { // no member had a replica to pass on, so it is still in the mesh
		s.try(successor, "appliance", "remove", lost.Name(), "--lost")
	}
	return true
}
