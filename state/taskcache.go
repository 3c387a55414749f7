package state

import (
	"bytes"
	"sync"
)

// taskCache keeps the last decoded value of each task, because most commands and every scan list all
// tasks. An entry is used only for identical bytes, so it is valid in any transaction. The cache is safe for
// concurrent use.
type taskCache struct {
	mu    sync.Mutex
	byKey map[string]*decodedTask

	list      memo[struct{}, []Task]
	lastEnded memo[string, Run] // by task
}

// decodedTask is immutable.
type decodedTask struct {
	value []byte
	task  Task
}

// Copies of a cached Task must share nothing. Being comparable, it has no slice or map.
var _ = Task{} == Task{}

// decodeTask returns the task that is stored as value under key.
func (c codec) decodeTask(key, value []byte) (Task, error) {
	c.cache.mu.Lock()
	known := c.cache.byKey[string(key)]
	c.cache.mu.Unlock()
	if known != nil && bytes.Equal(known.value, value) {
		return known.task, nil
	}
	decoded := &decodedTask{value: bytes.Clone(value)}
	if err := c.decode(value, &decoded.task); err != nil {
		return Task{}, err
	}
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	c.cache.byKey[string(key)] = decoded
	return decoded.task, nil
}

func (c *taskCache) forget(key []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byKey, string(key))
}

// size estimates the number of tasks.
func (c *taskCache) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.byKey) + 1
}
