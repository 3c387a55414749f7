package ownersim

func pick[T any](s *sim, list []T) (item T, ok bool) {
	if len(list) == 0 {
		return item, false
	}
	return list[s.random.IntN(len(list))], true
}

func last[T any](list []T) (item T, ok bool) {
	if len(list) == 0 {
		return item, false
	}
	return list[len(list)-1], true
}

func filter[S ~[]T, T any](list S, keep func(T) bool) (kept S) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}
